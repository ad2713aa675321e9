// Maps states to their display: a kind, which decides shape and color, and a label.

import { downtimeOf } from './alerts.js';

const INSTANCE = {
  healthy: 'good', done: 'good', scheduled: 'good', stopped: 'idle',
  pending: 'busy', fetching: 'busy', preparing: 'busy', starting: 'busy',
  unhealthy: 'bad', backoff: 'bad', crash_loop: 'bad', gave_up: 'bad', failed: 'bad', fenced: 'bad', data_lost: 'bad',
  unknown: 'unknown',
};

const NODE = { ready: 'good', draining: 'busy', maintenance: 'idle', unreachable: 'unknown', dead: 'bad', decommissioned: 'idle' };

const JOB = { running: 'busy', cancelling: 'busy', waiting: 'unknown', halted: 'bad', failed: 'bad', done: 'good', cancelled: 'idle' };

export const RANK = { bad: 0, unknown: 1, busy: 2, idle: 3, good: 4 };

export const word = state => state.replaceAll('_', ' ');

// Between scheduled runs, an instance has the status of its last run.
const hasFailed = ({ state, runs }) => state === 'scheduled' && Boolean(runs?.[0]?.failure);

export const instanceKind = instance => (instance.isDown || hasFailed(instance) ? 'bad' : INSTANCE[instance.state] ?? 'unknown');

export const instanceWord = instance => (hasFailed(instance) ? 'last run failed' : word(instance.isDown ? 'down' : instance.state));

// Returns why an instance has a problem. For an instance without a node, the leader gives the reason.
export const whyOf = (cluster, instance) => (instance.isDown && downtimeOf(cluster, instance)) || (hasFailed(instance) ? instance.runs[0].failure : instance.detail) || cluster.reasons.answer?.get(instance.id) || instance.missing || instance.reason;

export const nodeKind = node => (node.drained || (node.cordoned && node.state === 'ready') ? 'idle' : NODE[node.state] ?? 'busy');

export const nodeWord = node =>
  `${node.drained ? 'drained' : word(node.state)}${['', 'ready'].includes(node.returnsAs) ? '' : `, then ${word(node.returnsAs)}`}${node.cordoned ? ', cordoned' : ''}${node.trouble ? `, ${word(node.trouble)}` : ''}`;

export const jobKind = job => JOB[job.state] ?? 'unknown';

// Subjects are written as kind/name. A subject without a name is only a lock against other jobs.
export const jobName = job => [job.kind, job.subjects.filter(subject => subject.includes('/')).map(subject => subject.slice(subject.indexOf('/') + 1)).join(', ')].join(' ').trim();

// User 0 of each machine is root.
export const person = actor => actor.replace(/^0@/, 'root@');

export const isOver = job => ['done', 'failed', 'cancelled'].includes(job.state);

export const isHealthy = instance => instanceKind(instance) === 'good';

// Returns the role of an instance that has replicas.
export const roleOf = instance => (instance.role === 'primary' ? ' primary' : '');

// An instance that waits for a node counts as a problem. One that is starting or was stopped on purpose does not.
export const hasProblem = instance => ['bad', 'unknown'].includes(instanceKind(instance)) || (instance.state === 'pending' && !instance.node);

export const worstFirst = (one, other) => RANK[instanceKind(one)] - RANK[instanceKind(other)];

const UPDATE = { halted: 'bad', waiting: 'unknown', paused: 'unknown', rolled_back: 'unknown', rolling_back: 'busy', restarting: 'busy', updating: 'busy' };

// Returns the progress of a component's update or restart.
export function updateOf({ update }) {
  return update ? { kind: UPDATE[update.state] ?? 'busy', state: word(update.state), text: `${word(update.state)}: ${update.detail}`, detail: update.detail } : { kind: 'good', state: '', text: '', detail: '' };
}

// Returns the instance that an update waits for. An instance that is being updated comes before those that are queued.
export function obstacleOf(component) {
  const missing = component.instances.filter(instance => instance.missing);
  const found = missing.find(instance => !isHealthy(instance)) ?? missing[0];
  return found ? `${found.id} ${found.missing}` : '';
}

export function componentWord(component) {
  return component.deleting ? 'deleting' : !component.stopped ? '' : component.instances.some(instance => ['healthy', 'unhealthy', 'starting'].includes(instance.state)) ? 'stopping' : 'stopped';
}

// Summarizes how many instances are healthy, and the states of the others.
export function healthOf(component) {
  const others = component.instances.filter(instance => !isHealthy(instance)).sort(worstFirst);
  return [`${component.instances.length - others.length} of ${component.instances.length} healthy`, ...new Set(others.map(instanceWord))].join(', ');
}

export function componentKind(component) {
  const kinds = component.instances.map(instanceKind);
  return updateOf(component).kind === 'bad' ? 'bad'
    : component.stopped || component.deleting ? 'idle'
    : ['bad', 'unknown', 'busy'].find(kind => kinds.includes(kind)) ?? 'good';
}

// Describes an event: the changed fields, or the main fields of a new object.
export function changeOf(event) {
  const [before, after] = [parse(event.old), parse(event.new)];
  if (after === undefined) {
    return before === undefined ? '' : 'removed';
  }

  if (!isObject(after)) {
    return before === undefined ? text(after) : `${text(before)} → ${text(after)}`;
  }

  const [old, fresh] = [fields(before), fields(after)];
  return old.size > 0
    ? [...new Set([...fresh.keys(), ...old.keys()])].filter(key => text(fresh.get(key)) !== text(old.get(key)))
      .map(key => (key === 'detail' ? text(fresh.get(key)) : `${word(key)} ${text(old.get(key)) || 'none'} → ${text(fresh.get(key)) || 'none'}`)).filter(Boolean).join(', ')
    : after.reason || [...fresh].filter(([key, value]) => !key.startsWith('spec.') && text(value) && value !== false).map(([key, value]) => `${word(key)} ${text(value)}`).join(', ');
}

// Formats JSON without unnecessary escapes, and keeps all digits of numbers.
export function readable(json, indent) {
  try {
    return JSON.stringify(JSON.parse(json, (_, value, context) => (typeof value === 'number' && context && JSON.rawJSON ? JSON.rawJSON(context.source) : value)), null, indent);
  } catch {
    return json;
  }
}

// Internal ids and counters, which are hidden from the description.
const INNER = new Set(['id', 'instance', 'node', 'member', 'generation', 'spec_version', 'run_version', 'restart', 'given_ms', 'seen_ms', 'runs', 'command_version', 'cluster_version', 'wanted', 'before']);

const isObject = value => value !== null && typeof value === 'object' && !Array.isArray(value);

// Flattens nested objects into fields with their paths.
const fields = (value, path = '') => new Map(Object.entries(isObject(value) ? value : {}).filter(([key]) => path || !INNER.has(key))
  .flatMap(([key, one]) => (isObject(one) ? [...fields(one, `${path}${key}.`)] : [[`${path}${key}`, one]])));

const text = value => (value === undefined || value === null ? '' : typeof value === 'string' ? value : JSON.stringify(value));

function parse(json) {
  try {
    return json ? JSON.parse(json) : undefined;
  } catch {
    return json;
  }
}
