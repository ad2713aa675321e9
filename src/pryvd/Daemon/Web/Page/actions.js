// The actions that a user with an operate token can run. Each asks for confirmation and shows the equivalent command. None deletes data.

import { get, post } from './api.js';
import { clock, count, h, visible } from './dom.js';
import { labelOf, projectOf } from './projects.js';
import { readable, updateOf } from './states.js';

const STALE = { 'mode.stale': true };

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
    alert(visible(failure.message));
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
    const down = instances.find(canFailOver);
    return [
      down && { label: `Fail over ${labelOf(cluster, down)} now`, open: () => failOver(down.id) },
      stopped && { label: 'Start', text: `${name} starts with its existing data.`, command: `pryvd component start ${name}`, does: change(name, 'start') },
      !stopped && isScheduled && { label: 'Run now', text: `${name} runs now, in addition to its schedule.`, command: `pryvd component trigger ${name}`, does: change(name, 'restart') },
      !stopped && !isScheduled && running > 0 && {
        label: 'Restart', command: `pryvd component restart ${name}`, does: change(name, running > 1 ? 'restart_in_turn' : 'restart'),
        text: running > 1 ? `The ${running} running instances of ${name} restart one at a time, each after the previous one is healthy.` : `The only running instance of ${name} restarts. The component is unavailable meanwhile.`,
      },
      updateOf(component).state === 'waiting' && { label: 'Continue the update', text: `All instances of ${name} get version ${component.version}, one at a time.`, command: `pryvd component promote ${name}`, does: change(name, 'promote') },
      updateOf(component).state === 'paused' && { label: 'Continue the update', text: `The update of ${name} continues where it was paused.`, command: `pryvd component resume ${name}`, does: change(name, 'resume') },
      !stopped && scale(component),
      !stopped && instances.length > 0 && {
        label: 'Stop', text: `${count(instances.length, 'instance')} of ${name} ${instances.length === 1 ? 'stops' : 'stop'}. The component is unavailable until it is started again. Its data is kept.`,
        command: `pryvd component stop ${name}`, does: change(name, 'stop'),
      },
      backup(name),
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

    const others = [...cluster.nodes.values()].filter(other => other.state === 'ready' && !other.cordoned && other.name !== node).map(other => other.name).sort();
    return [
      canFailOver(instance) && { label: 'Fail over now', open: () => failOver(id) },
      state === 'scheduled' ? { label: 'Run now', text: `${id} runs now, in addition to its schedule.`, command: `pryvd component trigger ${id}`, does: change(id, 'restart') }
        : wanted && { label: 'Restart', text: `${id} restarts and is unavailable meanwhile.`, command: `pryvd component restart ${id}`, does: change(id, 'restart') },
      others.length > 0 && {
        label: 'Move', fields: [{ name: 'to', label: 'To', options: [['', 'the best available node'], ...others.map(name => [name, name])] }],
        text: `${id} moves away from ${node} with its data. It stops briefly at the end. If it does not become healthy there, the move is rolled back.`,
        command: ({ to }) => `pryvd component move ${id}${to ? ` --to ${to}` : ''}`, does: ({ to }) => post('Jobs/MoveInstance', { instance: id, to }), isJob: true,
      },
      backup(id),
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
  alert: ({ subject }) => [{
    label: 'Acknowledge', text: `The data losses and the ended incidents of ${subject} are removed from the alerts. No data is changed.`,
    command: `pryvd alert acknowledge ${subject}`, does: () => post('Receivers/AcknowledgeAlerts', { names: [subject] }),
  }],
  var: ({ scope, key, secret }) => [!secret && { label: 'Change', open: () => changeVar(scope, key) }],
  job({ id, state }) {
    return [
      ['waiting', 'halted'].includes(state) && { label: 'Continue', text: `Job ${id} continues. A failed step is retried.`, command: `pryvd job approve ${id}`, does: () => post('Jobs/ApproveJob', { id }) },
      { label: 'Cancel this job', text: `Job ${id} is cancelled. Its changes are rolled back where possible.`, command: `pryvd job cancel ${id}`, does: () => post('Jobs/CancelJob', { id }) },
    ];
  },
};

export const canFailOver = instance => Boolean(instance.isDown && instance.standby);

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
    command: ({ off }) => `pryvd component failover ${id}${off ? ' --machine-off' : ''}`,
    does: ({ off }) => post('Jobs/MoveInstance', { instance: id, fromStandby: true, machineOff: true, ignoreLease: Boolean(off) }),
    isJob: true,
  });
}

const backup = what => ({ label: 'Back up', text: `A backup of ${what} is made now, while it keeps running.`, command: `pryvd backup create ${what}`, does: () => post('Backups/CreateBackup', { subjects: [what] }), isJob: true });

function scale({ name, specJson }) {
  const { count: now, home } = JSON.parse(specJson);
  return now > 0 && {
    label: 'Scale', fields: [{ name: 'count', label: 'Instances', type: 'number', min: 1, max: 1000, value: now }],
    text: ({ count: wanted }) => `${name} has ${count(now, 'instance')} now${Number(wanted) === now ? '' : `, and ${wanted} then`}. ${Number(wanted) > now && home !== 'anywhere' ? 'New instances start with an empty folder; they are not copies of the others.' : Number(wanted) < now ? 'The last ones stop, and their data stays on their nodes.' : ''}`,
    command: ({ count: wanted }) => `pryvd component scale ${name}=${wanted}`, does: ({ count: wanted }) => post('Components/ScaleComponent', { name, count: Number(wanted) }),
  };
}

const canRestore = ({ role, complete, hasMarker, timeMs }) => role === 'backup' || (['history', 'pre_update', 'retired'].includes(role) && complete && hasMarker && Number(timeMs) > 0);

async function restore({ id, instance, nodeId, role, timeMs }) {
  const { warnings, obstacles } = await post('DataCopies/PlanRestore', { target: instance, copy: id, acceptWarnings: true });
  if (obstacles.length > 0) {
    throw new Error(obstacles[0].message);
  }

  const effect = `${instance} restarts with the ${role === 'backup' ? 'backup' : 'copy'} from ${clock(timeMs)}. Later writes will be missing. The current data is kept for a day.`;
  ask({
    label: 'Restore', text: [effect, ...warnings.map(({ message }) => message)].join(' '), command: `pryvd data restore ${id}`, isJob: true,
    does: async () => ({ versions: (await post('DataCopies/Restore', { sources: [{ instance, id, nodeId }] })).jobs }),
  });
}

async function rollBack(name) {
  const { versions, rollbackTo } = await get('Components/GetComponentHistory', { name, ...STALE });
  const former = versions.slice(1).map(({ version, reason, fate }) => [version, `v${version}${fate === 'failed' ? `, which failed: ${reason}` : ''}`]);
  ask({
    label: 'Roll back', fields: [{ name: 'version', label: 'To', options: former, value: rollbackTo }],
    text: `A previous version of ${name} is deployed again as a new version. Your own component file is not changed.`,
    command: ({ version }) => `pryvd component rollback ${name} --to ${version}`,
    plan: ({ version }) => ({ former: { component: name, version }, namespace: /^_([^_]+)_/.exec(name)?.[1] }),
  });
}

async function edit(name) {
  const { file } = await get('Components/GetComponent', { name, withFile: true, ...STALE });
  ask({
    label: 'Edit', fields: [{ name: 'yaml', label: 'Component file', type: 'text', value: file }],
    text: `This is the component file of ${name} as stored in the cluster. If you keep your own copy, change it too.`,
    command: `pryvd component apply ${name}.yaml`, plan: ({ yaml }) => ({ files: [{ name: `${name}.yaml`, yaml }] }),
  });
}

async function changeVar(scope, key) {
  const { var: { json, version } } = await get('Vars/GetVar', { scope, key, ...STALE });
  ask({
    label: 'Change', fields: [{ name: 'json', label: 'Value, as JSON', type: 'text', value: readable(json, 2) }],
    text: `Files that use ${key} are rendered again at once. Instances that have it in their command or environment restart, one at a time.`,
    command: `pryvd var set --json${scope === 'cluster' ? '' : ` --scope ${scope}`} ${key}=@FILE`, does: ({ json: value }) => post('Vars/SetVars', { scope, vars: [{ key, json: value, ifVersion: version }] }),
  });
}

// Returns the button that creates a component, or none for a read-only user.
export const newComponent = cluster => (cluster.mayChange ? [h('button', { type: 'button', class: 'new', onclick: () => ask({
  label: 'New component', fields: [{ name: 'yaml', label: 'Component file', type: 'text', value: 'component: redis\nimage: redis:7\n' }],
  text: 'The file describes what to run. It can name images and programs that the nodes already have. To upload files from your own machine, use the command line.',
  command: 'pryvd component apply FILE', plan: ({ yaml }) => ({ files: [{ name: 'the file', yaml }] }), after: ({ components }) => (location.hash = `#components/${components[0]?.name ?? ''}`),
}) }, 'New component')] : []);

// Opens a confirmation dialog. An action with a plan shows the plan first, and is applied only if the plan is still current.
function ask({ label, text, command, does, plan, after, fields = [], isJob }) {
  const inputs = fields.map(field => [field.name, input(field)]);
  const values = () => Object.fromEntries(inputs.map(([name, element]) => [name, element.value]));
  const said = value => visible(typeof value === 'function' ? value(values()) : value);
  const [what, line, shown, failure] = [h('p', {}), h('code', {}), h('div', { class: 'plan' }), h('p', { class: 'failure', role: 'alert' })];
  const go = h('button', { type: 'button', class: 'go' }, plan ? 'Show the plan' : label);
  const dialog = h('dialog', { 'aria-label': label }, h('h2', {}, label), what,
    inputs.map(([, element], index) => h('label', {}, fields[index].label, ' ', element)), shown, failure,
    h('p', { class: 'same' }, 'Equivalent command: ', line), h('p', { class: 'choice' }, go, h('button', { type: 'button', onclick: () => dialog.close() }, 'Cancel')));
  let [seen, planned] = [null, null];
  const update = () => {
    [what.textContent, line.textContent, failure.textContent, seen] = [said(text), said(command), '', null];
    shown.replaceChildren();
    go.textContent = plan ? 'Show the plan' : label;
  };
  const work = async () => {
    if (plan && !seen) {
      const request = plan(values());
      planned = await post('Components/PlanComponents', request);
      seen = { ...request, seenVersions: planned.versions };
      shown.replaceChildren(...drawPlan(planned));
      go.textContent = 'Apply';
      return;
    }

    const reply = plan ? await post('Components/ApplyComponents', seen) : await does(values());
    dialog.close();
    after?.(planned);
    if (isJob && reply.versions?.length === 1) {
      location.hash = `#jobs/${reply.versions[0]}`;
    }
  };
  // The inputs are disabled while the request is in flight.
  const fixed = [go, ...inputs.map(([, element]) => element)];
  go.addEventListener('click', async () => {
    fixed.forEach(element => (element.disabled = true));
    failure.textContent = '';
    try {
      await work();
    } catch (refused) {
      // The component may have changed since the plan was made, so the next click shows a new plan.
      update();
      failure.textContent = visible(refused.message);
    } finally {
      fixed.forEach(element => (element.disabled = false));
    }
  });
  inputs.forEach(([, element]) => element.addEventListener('input', update));
  dialog.addEventListener('close', () => dialog.remove());
  update();
  document.body.append(dialog);
  dialog.showModal();
}

function input({ type = 'select', options = [], value, min, max }) {
  const element = type === 'text' ? h('textarea', { rows: 18, spellcheck: 'false' })
    : type === 'number' ? h('input', { type, min, max })
    : h('select', {}, options.map(([key, text]) => h('option', { value: key }, text)));
  // Inputs keep the exact text. Invisible characters are escaped only in read-only text.
  element.value = value ?? element.value;
  return element;
}

function drawPlan({ components, decisions, waits, notes }) {
  const changes = components.flatMap(({ words }) => words.map(({ path, old, new: next }) => h('li', {}, `${path}: ${old || 'nothing'} → ${next || 'nothing'}`)));
  const steps = [...decisions.map(({ action, instance, node, reason }) => `${action} ${instance}${node ? ` on ${node}` : ''}: ${reason}`), ...waits.map(({ instance, reason }) => `${instance} waits: ${reason}`), ...(notes ?? [])];
  return [
    h('h3', {}, changes.length > 0 ? 'What changes' : 'Nothing changes'), h('ul', {}, changes),
    ...(steps.length > 0 ? [h('h3', {}, 'What happens'), h('ul', {}, steps.map(step => h('li', {}, step)))] : []),
  ];
}
