// The actions that a user with an operate token can run. Each asks for confirmation and shows the equivalent command. None deletes data.

import { get, post } from './api.js';
import { projectOf } from './cluster.js';
import { ask, tellFailure } from './dialog.js';
import { clock, count, h } from './dom.js';
import { nodeList, updateOf } from './states.js';
import { acceptAlert, newVariable, variableActions } from './variables.js';

const STALE = { 'mode.stale': true };
const MAX_INSTANCES = 1000;

// Returns the action buttons for an object, or none for a read-only user.
export const actions = (kind, thing, cluster) => {
  const offered = cluster.mayChange ? OF[kind](thing, cluster).filter(Boolean) : [];
  return offered.length === 0 ? [] : [h('div', { class: 'actions' }, offered.map(action => h('button', { type: 'button', onclick: event => choose(action, event.target) }, action.label)))];
};

// Preparing a dialog can take seconds, and a second click must not open a second one.
async function choose(action, button) {
  if (button.ariaBusy) {
    return;
  }

  button.ariaBusy = 'true';
  try {
    await (action.open ? action.open() : ask(action));
  } catch (failure) {
    tellFailure(button.textContent, failure);
  } finally {
    button.ariaBusy = null;
  }
}

const change = (target, what) => () => post('Components/ChangeComponent', { target, change: what });

const OF = {
  component(component, cluster) {
    const { name, stopped, deleting, instances } = component;
    if (deleting) {
      return [];
    }

    const isScheduled = instances.some(instance => instance.state === 'scheduled');
    const running = instances.filter(instance => instance.wanted).length;
    const down = instances.find(instance => instance.canFailOver);
    return [
      down && { label: `Fail over ${down.label} now`, open: () => failOver(down.id) },
      stopped && { label: 'Start', text: `${name} starts with its existing data.`, command: `pryvd component start ${name}`, does: change(name, 'start') },
      !stopped && isScheduled && { label: 'Run now', text: `${name} runs now, in addition to its schedule.`, command: `pryvd trigger ${name}`, does: change(name, 'restart') },
      !stopped && !isScheduled && running > 0 && unlessCutOff(instances, cluster, {
        label: 'Restart', command: `pryvd restart ${name}`, does: change(name, running > 1 ? 'restart_in_turn' : 'restart'),
        text: running > 1 ? `The ${running} running instances of ${name} restart one at a time, each after the previous one is healthy.` : `The only running instance of ${name} restarts. The component is unavailable meanwhile.`,
      }),
      updateOf(component).state === 'waiting' && { label: 'Continue the update', text: `All instances of ${name} get version ${component.version}, one at a time.`, command: `pryvd component promote ${name}`, does: change(name, 'promote') },
      updateOf(component).state === 'paused' && { label: 'Continue the update', text: `The update of ${name} continues where it was paused.`, command: `pryvd component resume ${name}`, does: change(name, 'resume') },
      !stopped && scale(component),
      !stopped && instances.length > 0 && {
        label: 'Stop', text: `${count(instances.length, 'instance')} of ${name} ${instances.length === 1 ? 'stops' : 'stop'}. The component is unavailable until it is started again. Its data is kept.`,
        command: `pryvd component stop ${name}`, does: change(name, 'stop'),
      },
      !stopped && move(instances, cluster),
      instances.some(hasData) && backup(name),
      component.version > 1 && { label: 'Roll back', open: () => rollBack(name) },
      { label: 'Edit', open: () => edit(name) },
    ];
  },
  instance(instance, cluster) {
    const { id, node, wanted, state } = instance;
    const component = projectOf(cluster, instance);
    if (!node || !component || component.stopped || component.deleting) {
      return [];
    }

    return [
      instance.canFailOver && { label: 'Fail over now', open: () => failOver(id) },
      state === 'scheduled' ? { label: 'Run now', text: `${id} runs now, in addition to its schedule.`, command: `pryvd trigger ${id}`, does: change(id, 'restart') }
        : wanted && unlessCutOff([instance], cluster, { label: 'Restart', text: `${id} restarts and is unavailable meanwhile.`, command: `pryvd restart ${id}`, does: change(id, 'restart') }),
      move([instance], cluster),
      hasData(instance) && backup(id),
    ];
  },
  node({ name, state, cordoned }) {
    return [
      state === 'ready' && {
        label: 'Drain', text: `${name} gets no new instances. Movable instances go to other nodes with their data, one per component at a time; the others stay.`,
        command: `pryvd node drain ${name}`, does: () => post('Nodes/OperateNode', { node: name, action: 'drain' }), isJob: true,
      },
      (cordoned || ['draining', 'maintenance'].includes(state)) && {
        label: 'Return to service', text: `${name} gets instances again.`, command: `pryvd node restore ${name}`, does: () => post('Nodes/OperateNode', { node: name, action: 'restore' }),
      },
    ];
  },
  copy: copy => [canRestore(copy) && { label: 'Restore', open: () => restore(copy) }],
  alert: ({ subject, code, acceptable }) => [acceptable ? acceptAlert(code) : {
    label: 'Acknowledge', text: `The data losses and the ended incidents of ${subject} are removed from the alerts. No data is changed.`,
    command: `pryvd alert acknowledge ${subject}`, does: () => post('Receivers/AcknowledgeAlerts', { names: [subject] }),
  }],
  var: variableActions,
  job({ id, state }) {
    return [
      ['waiting', 'halted'].includes(state) && { label: 'Continue', text: `Job ${id} continues. A failed step is retried.`, command: `pryvd job approve ${id}`, does: () => post('Jobs/ApproveJob', { id }) },
      { label: 'Cancel this job', text: `Job ${id} is cancelled. Its changes are rolled back where possible.`, command: `pryvd job cancel ${id}`, does: () => post('Jobs/CancelJob', { id }) },
    ];
  },
};

// The button stands in a row of the list, which a click must not open.
export const failOverButton = ({ id, name }) => h('button', {
  type: 'button',
  onclick: event => {
    event.stopPropagation();
    choose({ open: () => failOver(id) }, event.target);
  },
}, `Fail over ${name} now`);

// Only the leader knows the age of the standby.
async function failOver(id) {
  const { node, standby, leased } = (await get('Components/ExplainInstance', { instance: id })).instance;
  const age = Number(standby?.momentMs) ? `with the data of ${clock(standby.momentMs)}` : 'with data of unknown age';
  const replaced = standby?.replaced ? ' That data is from before the last restore or rollback.' : '';
  ask({
    label: 'Fail over',
    fields: [{ name: 'off', label: `The machine of ${node}`, options: [...(leased ? [['', 'may still run: wait until its lease ends']] : []), ['off', 'is switched off']] }],
    text: ({ off }) => `${id} starts on ${standby?.node ?? 'its standby'} ${age}. Later writes are lost.${replaced}${off ? ` If ${node} still runs, both machines accept writes.` : ''}`,
    command: ({ off }) => `pryvd failover ${id}${off ? ' --machine-off' : ''}`,
    does: ({ off }) => post('Jobs/MoveInstance', { instance: id, fromStandby: true, machineOff: true, ignoreLease: Boolean(off) }),
    isJob: true,
  });
}

const hasData = ({ home }) => home !== 'anywhere';

// The cluster records a restart for a node that is off, and nothing happens until that node returns.
function unlessCutOff(instances, cluster, action) {
  const wanted = instances.filter(instance => instance.wanted);
  const nodes = nodeList(wanted.map(({ node }) => node), []);
  const isCutOff = nodes.length > 0 && cluster.status?.quorum && nodes.every(name => ['dead', 'unreachable'].includes(cluster.nodes.get(name)?.state));
  const refuse = () => Promise.reject(new Error(`Nothing can be restarted, because ${nodes.join(' and ')} ${nodes.length > 1 ? 'do' : 'does'} not answer. The programs start by themselves when their node is back.`));
  return isCutOff ? { label: action.label, open: refuse } : action;
}

const backup = what => ({ label: 'Back up', text: `A backup of ${what} is made now, while it keeps running.`, command: `pryvd backup create ${what}`, does: () => post('Backups/CreateBackup', { subjects: [what] }), isJob: true });

function move(instances, cluster) {
  const movable = instances.filter(instance => instance.node && instance.state !== 'unknown');
  const targets = [...cluster.nodes.values()].filter(node => node.state === 'ready' && !node.cordoned && movable.some(instance => instance.node !== node.name)).map(node => node.name).sort();
  const chosen = ({ id }) => movable.find(instance => instance.id === id) ?? movable[0];
  return targets.length > 0 && {
    label: 'Move',
    fields: [
      ...(movable.length > 1 ? [{ name: 'id', label: 'Instance', options: movable.map(({ id, node }) => [id, `${id} on ${node}`]) }] : []),
      {
        name: 'to', label: 'To', options: [['', 'the best available node'], ...targets.map(name => [name, name])],
        check: (to, values) => to === chosen(values).node && `${chosen(values).id} is already on ${to}. Choose another node.`,
      },
    ],
    text: values => `${chosen(values).id} moves away from ${chosen(values).node} with its data. It stops briefly at the end. If it does not become healthy there, the move is rolled back.`,
    command: values => `pryvd move ${chosen(values).id}${values.to ? ` --to ${values.to}` : ''}`,
    does: values => post('Jobs/MoveInstance', { instance: chosen(values).id, to: values.to }),
    isJob: true,
  };
}

function scale({ name, specJson }) {
  const { count: now, home, each_node: isOnEachNode } = JSON.parse(specJson);
  const check = wanted => !(/^\d+$/.test(wanted) && wanted >= 1 && wanted <= MAX_INSTANCES) && `Enter a whole number from 1 to ${MAX_INSTANCES}. To stop all instances, use Stop.`;
  const effectOf = wanted => {
    if (wanted < now) {
      return 'The last ones stop, and their data stays on their nodes.';
    }

    return wanted > now && home !== 'anywhere' ? 'New instances start with an empty folder; they are not copies of the others.' : '';
  };
  return !isOnEachNode && {
    label: 'Scale', fields: [{ name: 'count', label: 'Instances', type: 'number', min: 1, max: MAX_INSTANCES, value: now, check }],
    text: ({ count: wanted }) => `${name} has ${count(now, 'instance')} now${Number(wanted) === now ? '' : `, and ${wanted} then`}. ${effectOf(Number(wanted))}`,
    command: ({ count: wanted }) => `pryvd component scale ${name}=${wanted}`, does: ({ count: wanted }) => post('Components/ScaleComponent', { name, count: Number(wanted) }),
  };
}

const canRestore = ({ role, complete, damaged, hasMarker, timeMs }) => role === 'backup' || (['history', 'pre_update', 'retired'].includes(role) && complete && !damaged && hasMarker && Number(timeMs) > 0);

async function restore({ id, instance, nodeId, role, timeMs }) {
  const { warnings, obstacles } = await post('DataCopies/PlanRestore', { target: instance, copy: id, acceptWarnings: true });
  if (obstacles.length > 0) {
    throw new Error(obstacles[0].message);
  }

  const effect = `${instance} restarts with the ${role === 'backup' ? 'backup' : 'copy'} from ${clock(timeMs)}. Later writes will be missing. The current data is kept for a day.`;
  ask({
    label: 'Restore', text: [effect, ...warnings.map(({ message }) => message)].join(' '), command: `pryvd restore --from ${id}`, isJob: true,
    does: async () => ({ versions: (await post('DataCopies/Restore', { sources: [{ instance, id, nodeId }] })).jobs }),
  });
}

// After an automatic rollback the daemon has no default, because each earlier version has failed or equals the current one.
async function rollBack(name) {
  const { versions: [current, ...former], rollbackTo } = await get('Components/GetComponentHistory', { name, ...STALE });
  if (former.length === 0) {
    throw new Error(`No earlier version of ${name} is kept.`);
  }

  const describe = ({ version, reason, fate, specJson }) =>
    `v${version}${fate === 'failed' ? `, which failed: ${reason}` : ''}${specJson === current.specJson ? ', the same as the current version' : ''}`;
  const chosen = former.find(({ version }) => version === rollbackTo) ?? former.find(({ fate }) => fate !== 'failed') ?? former[0];
  ask({
    label: 'Roll back', fields: [{ name: 'version', label: 'To', options: former.map(one => [one.version, describe(one)]), value: chosen.version }],
    text: `A previous version of ${name} is deployed again as a new version. Your own component file is not changed.`,
    command: ({ version }) => `pryvd rollback ${name} --to ${version}`,
    plan: ({ version }) => ({ former: { component: name, version }, namespace: /^_([^_]+)_/.exec(name)?.[1] }),
  });
}

const fileField = value => ({ name: 'yaml', label: 'Component file', type: 'text', value, check: yaml => !yaml.trim() && 'The file is empty.' });

// Refuses a plan that would replace a version which the user has not seen. edited is the component that the file was read from.
const requireSeen = edited => ({ components, versions }) => components.forEach(({ name }, index) => {
  if (name === edited?.name && versions[index] !== edited.version) {
    throw new Error(`${name} was changed after you opened this file, and your file would undo that change. Copy your edits, close this dialog, and choose Edit again.`);
  }

  if (name !== edited?.name && Number(versions[index]) > 0) {
    throw new Error(`${name} already exists. Choose another name, or open ${name} and choose Edit.`);
  }
});

async function edit(name) {
  const { file, component } = await get('Components/GetComponent', { name, withFile: true, ...STALE });
  ask({
    label: 'Edit', fields: [fileField(file)],
    text: `This is the component file of ${name} as stored in the cluster. If you keep your own copy, change it too.`,
    command: `pryvd component apply ${name}.yaml`, plan: ({ yaml }) => ({ files: [{ name: `${name}.yaml`, yaml }] }), checkPlan: requireSeen(component),
  });
}

const NEW = {
  component: [{
    label: 'New component', fields: [fileField('component: redis\nimage: redis:7\n')],
    text: 'The file describes what to run. It can name images and programs that the nodes already have. To upload files from your own machine, use the command line.',
    command: 'pryvd component apply FILE', plan: ({ yaml }) => ({ files: [{ name: 'the file', yaml }] }), checkPlan: requireSeen(undefined),
    after: ({ components }) => (location.hash = `#components/${components[0]?.name ?? ''}`),
  }],
  var: [newVariable(false), newVariable(true)],
};

// Returns the buttons that create an object, or none for a read-only user.
export const newButtons = (kind, cluster) => (cluster.mayChange ? NEW[kind].map(action => h('button', { type: 'button', class: 'new', onclick: () => ask(action) }, action.label)) : []);
