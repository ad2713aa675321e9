// How states are displayed: a level, which decides shape and color, and a label. The daemon decides those of projects, services and instances.

const NODE = { ready: 'good', draining: 'busy', maintenance: 'idle', unreachable: 'warning', unknown: 'warning', dead: 'bad', decommissioned: 'idle' };

const JOB = { running: 'busy', cancelling: 'busy', waiting: 'warning', halted: 'bad', failed: 'bad', done: 'good', cancelled: 'idle' };

export const RANK = { bad: 0, warning: 1, busy: 2, idle: 3, good: 4 };

export const word = state => state.replaceAll('_', ' ');

// A summary's text continues the name of its instance. For an instance without a node, the leader gives the reason.
export const whyOf = (cluster, instance) => `${instance.summary.text} ${(!instance.node && cluster.reasons.answer?.get(instance.id)) || ''}`.trim();

export const nodeKind = node => (node.drained || (node.cordoned && node.state === 'ready') ? 'idle' : NODE[node.state] ?? 'busy');

export const nodeWord = node =>
  `${node.drained ? 'drained' : word(node.state)}${['', 'ready'].includes(node.returnsAs) ? '' : `, then ${word(node.returnsAs)}`}${node.cordoned ? ', cordoned' : ''}${node.trouble ? `, ${word(node.trouble)}` : ''}`;

export const jobKind = job => JOB[job.state] ?? 'warning';

// Subjects are written as kind/name. A subject without a name is only a lock against other jobs.
export const jobName = job => [`#${job.id}`, job.kind, job.subjects.filter(subject => subject.includes('/')).map(subject => subject.slice(subject.indexOf('/') + 1)).join(', ')].join(' ').trim();

// User 0 of each machine is root.
export const person = actor => actor.replace(/^0@/, 'root@');

export const isOver = job => ['done', 'failed', 'cancelled'].includes(job.state);

export const isHealthy = ({ summary }) => summary.level === 'good';

// Returns the role of an instance that has replicas.
export const roleOf = instance => (instance.role === 'primary' ? ' primary' : '');

export const hasProblem = ({ summary }) => ['bad', 'warning'].includes(summary.level);

export const worstFirst = (one, other) => RANK[one.summary.level] - RANK[other.summary.level];

const UPDATE = { halted: 'bad', waiting: 'warning', paused: 'warning', rolled_back: 'warning', rolling_back: 'busy', restarting: 'busy', updating: 'busy' };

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

// Lists the nodes of a project or a service.
export const nodeList = (nodes, primaries) => [...new Set(nodes)].filter(Boolean).sort().map(node => (primaries.includes(node) ? `${node} (primary)` : node));

// Formats JSON without unnecessary escapes, and keeps all digits of numbers.
export function readable(json, indent) {
  try {
    return JSON.stringify(JSON.parse(json, (_, value, context) => (typeof value === 'number' && context && JSON.rawJSON ? JSON.rawJSON(context.source) : value)), null, indent);
  } catch {
    return json;
  }
}
