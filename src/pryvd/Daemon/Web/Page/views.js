// The list views and their rows. Every row has five cells: icon or time, name, state, text, and a last column. Some also show resource usage.

import { failOverButton, newButtons } from './actions.js';
import { alertKind, detailsOf, idOf, nameOf, periodOf } from './alerts.js';
import { componentOf, projectOf, standbysOn } from './cluster.js';
import { clock, count, h, line, mark, since } from './dom.js';
import { usageOfInstances, usageOfNode, within } from './figures.js';
import { logForm, logRows } from './logs.js';
import {
  isOver, hasProblem, isHealthy, jobKind, jobName, nodeKind, nodeList, nodeWord, obstacleOf, person, RANK, readable, roleOf, updateOf, whyOf, word, worstFirst,
} from './states.js';

const MAX_NAMED = 16;
const MAX_LISTED_NODES = 5;
const MAX_MARKS = 30;
const MAX_SITES = 3;
const MAX_PROBLEMS = 12;

// A dead node may have many instances, which must not hide the alerts.
const MAX_DOWN = 5;

const OF_NODE = ['CPU', 'Memory', 'Disk', 'Network'];

// seek fetches a view's own data while the view is open. The rows of projects and nodes have their own headings.
export const VIEWS = {
  components: {
    name: 'Projects', columns: [], rows: projectRows, summary: cluster => [h('b', {}, count(cluster.components.size, 'project')), ...newButtons('component', cluster)], seek: pollCurrent,
    empty: 'No projects',
  },
  nodes: { name: 'Nodes', columns: [], rows: nodeRows, summary: nodeSummary, seek: pollCurrent, empty: 'No nodes' },
  users: { name: 'Users', columns: ['', 'Name', 'Instance', 'Node', ''], rows: userRows, summary: userSummary, seek: (cluster, search) => cluster.users.seek(search), empty: "No users: 'pryvd user add NAME' assigns one to an instance" },
  traffic: {
    name: 'Traffic', columns: ['', 'Instance', 'Requests', 'Last minute', 'Proxy'], rows: trafficRows, summary: trafficSummary, seek: cluster => cluster.traffic.seek(''),
    empty: "No host names: component files name them under 'routes'",
  },
  logs: {
    name: 'Logs', hint: 'Text in a line', columns: ['Time', 'From', '', 'Line', ''], rows: logRows, summary: cluster => logForm.show(cluster),
    seek: (cluster, { text }) => cluster.logs.seek(logForm.question(cluster, text)), empty: 'Nothing was found. The search is case-sensitive.',
  },
  jobs: { name: 'Jobs', one: 'job', columns: ['', 'Job', 'State', 'Step', 'Age'], rows: jobRows, empty: 'No jobs. Moves, backups and drains appear here.' },
  events: {
    name: 'Events', columns: ['Time', 'Subject', 'What', 'Change', 'By'], rows: eventRows, summary: cluster => [pageCount(cluster.events, 'event')],
    seek: (cluster, search) => cluster.events.seek(search, cluster.revisions.events), empty: 'No events',
  },
  vars: {
    name: 'Variables', columns: ['', 'Variable', 'Scope', 'Value', 'Version'], rows: varRows, summary: cluster => [pageCount(cluster.vars, 'variable'), ...newButtons('var', cluster)],
    seek: (cluster, search) => cluster.vars.seek(search, cluster.revisions.vars), empty: "No variables: 'pryvd var set KEY=VALUE' sets one",
  },
};

const pageCount = ({ answer }, one) => h('b', {}, `${answer?.hasMore ? 'More than ' : ''}${count(answer?.items.length ?? 0, one)}`);

const cell = (name, ...content) => h('span', { class: name }, ...content);

const usageCell = usage => (usage ? [cell('u', usage.map(one => (one.level ? h('span', { class: one.level, title: one.title }, one.text) : h('span', {}, one.text ?? one))))] : []);

export const drawHead = ({ columns }) => columns.map((column, index) => cell('abcde'[index], column));

export function draw(row) {
  return row.title ? [cell('b', row.title), ...usageCell(row.usage), cell('d', row.text)] : [
    cell('a', row.time ? clock(row.time) : row.kind ? mark(row.kind) : ''),
    cell('b', row.name),
    cell('c', row.state),
    ...usageCell(row.usage),
    cell('d', ...(row.instances ? drawInstances(row.instances) : [row.line === undefined ? row.text : document.createTextNode(line(row.line))]), ...(row.details ?? []).map(text => h('small', {}, text)), ...(row.remedies ?? []).map(failOverButton)),
    cell('e', row.end),
  ];
}

// On a node with many instances, only those with problems are shown by name, and the others by their icon.
function drawInstances(instances) {
  const sorted = [...instances].sort(worstFirst);
  const named = sorted.slice(0, sorted.length <= MAX_NAMED ? MAX_NAMED : sorted.slice(0, MAX_NAMED).filter(one => !isHealthy(one)).length);
  const marks = sorted.slice(named.length, named.length + MAX_MARKS);
  const left = sorted.length - named.length - marks.length;
  return [
    ...named.map(one => h('span', { class: 'chip', 'data-open': `instance:${one.id}` }, mark(one.summary.level), `${one.id}${isHealthy(one) ? '' : ` ${one.summary.state}`}${roleOf(one)}`)),
    ...marks.map(one => h('span', { class: 'dot', 'data-open': `instance:${one.id}` }, mark(one.summary.level, `${one.id} ${one.summary.state}${roleOf(one)}`))),
    left > 0 ? `+${left}` : '',
  ];
}

function nodeRows(cluster, search, isSearch) {
  const roles = new Map(cluster.status?.members?.map(member => [member.name, member.leader ? 'leader' : member.role]));
  const places = Map.groupBy([...cluster.nodes.values()].sort(byName), node => node.datacenter);
  const rows = [...problems(cluster, search, isSearch), ...underWay(cluster, search), ...ended(cluster, search), ...firstSteps(cluster, isSearch)];
  for (const [place, nodes] of [...places].sort(([one], [other]) => one.localeCompare(other))) {
    const shown = nodes.flatMap(node => nodeRow(cluster, node, roles.get(node.name) ?? '', search) ?? []);
    if (shown.length > 0) {
      const running = shown.reduce((sum, row) => sum + row.instances.length, 0);
      rows.push({ key: `place:${place}`, title: place ? `Datacenter ${place}` : 'Nodes', usage: OF_NODE, text: `${count(shown.length, 'node')}, ${count(running, 'instance')}` }, ...shown);
    }
  }

  rows.push(...maintenance(cluster, search));
  const found = cluster.machines.map(machineRow).filter(row => search(`${row.name} ${row.state} ${row.text}`));
  return found.length > 0 ? [...rows, { key: 'machines', title: 'Found', text: `${count(found.length, 'machine')} not in the cluster yet` }, ...found] : rows;
}

function machineRow(machine) {
  const state = `${machine.commissioned ? 'commissioned' : 'discovered'}${Number(machine.missingSinceMs) ? ', missing' : ''}`;
  return { key: `machine:${machine.name}`, kind: 'idle', name: machine.name, state, text: `${machine.address}, listed by ${machine.source}`, end: '' };
}

// A search that matches the node shows all its instances. Otherwise only the matching instances are shown.
function nodeRow(cluster, node, role, search) {
  const instances = cluster.instancesOf.get(node.name) ?? [];
  const tags = Object.entries(node.tags).map(([key, value]) => `${key}=${value}`);
  const isWhole = search([node.name, nodeWord(node), role, node.datacenter, node.group, node.address, node.version, ...node.duties, ...tags].join(' '));
  const found = isWhole ? instances : instances.filter(instance => search(`${instance.id} ${instance.summary.state}`));
  return isWhole || found.length > 0
    ? { key: `node:${node.name}`, kind: nodeKind(node), name: node.name, state: role ? `${nodeWord(node)}, ${role}` : nodeWord(node), usage: usageOfNode(node.state === 'dead' ? undefined : cluster.present.answer?.get(`node/${node.name}`)), instances: found, details: standbysOf(cluster, node), end: found.length > MAX_NAMED ? found.length : '' }
    : undefined;
}

// A drain leaves standbys where they are.
function standbysOf(cluster, node) {
  const ids = standbysOn(cluster, node.name);
  return ids.length === 0 ? [] : [ids.length > MAX_LISTED_NODES ? count(ids.length, 'standby') : `Standby of ${ids.join(', ')}`];
}

function maintenance(cluster, search) {
  const { window: when, nextMs, runningJob, progress, last } = cluster.status?.maintenance ?? {};
  const run = (name, job, more) => ({ key: `window:${name}`, open: Number(job) ? `job:${job}` : '', name, end: '', ...more });
  const rows = !when ? [] : [
    Number(runningJob) ? run('This run', runningJob, { kind: 'busy', state: 'running', text: progress }) : run('Next run', 0, { kind: 'idle', state: '', text: clock(nextMs) }),
    last && run('Last run', last.job, { kind: jobKind({ state: last.result }), state: last.result, text: clock(last.startedMs), details: last.report }),
  ].filter(row => row && search(`maintenance window ${row.name} ${row.state}`));
  return rows.length === 0 ? [] : [{ key: 'window', title: 'Maintenance window', text: when }, ...rows];
}

// The alerts, the worst first, with the problems that are too new to have an alert. A lost node is one entry for all that follows from it.
function problems(cluster, search, isSearch) {
  const alerts = (cluster.status?.needs ?? []).filter(alert => alert.code !== 'job_running');
  const lost = [...cluster.nodes.values()].filter(node => ['dead', 'unreachable'].includes(node.state));
  const causes = Map.groupBy(alerts, alert => lost.find(node => followsFrom(cluster, alert, node)));
  const subjects = new Set(alerts.filter(alert => ['instance', 'run'].includes(alert.kind)).map(alert => alert.subject));
  alerts.flatMap(alert => alert.instances).forEach(id => subjects.add(`instance/${id}`));
  const instances = [...cluster.components.values()].filter(component => component.summary.state !== 'unknown').flatMap(component => component.instances)
    .filter(instance => hasProblem(instance) && !subjects.has(`instance/${instance.id}`) && !lost.some(node => node.name === instance.node));
  const all = [
    ...lost.map(node => lostNodeRow(cluster, node, causes.get(node) ?? [])),
    ...(causes.get(undefined) ?? []).map((alert, index) => alertRow(cluster, alert, index)),
    ...instances.sort(worstFirst).map(instance => ({ key: `!instance:${instance.id}`, open: `instance:${instance.id}`, kind: instance.summary.level, name: instance.id, state: instance.summary.state, text: `${instance.id} ${whyOf(cluster, instance)}`, end: instance.node || 'no node' })),
  ].filter(row => search(`${row.name} ${row.state} ${row.text} ${row.details?.join(' ')} ${row.end}`)).sort((one, other) => RANK[one.kind] - RANK[other.kind]);
  const rows = isSearch ? all : all.slice(0, MAX_PROBLEMS);
  return all.length === 0 ? [] : [
    { key: 'trouble', title: 'Alerts', text: all.length > rows.length ? `${rows.length} of ${all.length}; search to see the others` : '' },
    ...rows,
  ];
}

// A loss stays an entry of its own, because it must be acknowledged.
function followsFrom(cluster, alert, node) {
  if (alert.code === 'no_spare_voter') {
    return cluster.status.members.some(member => member.name === node.name);
  }

  const isAffected = instance => (alert.subject === `instance/${instance.id}` && (instance.node === node.name || (alert.kind === 'standby' && instance.standby?.node === node.name)))
    || (alert.code === 'replica_missing' && instance.node === node.name && componentOf(instance) === componentOf({ id: nameOf(alert) }));
  return !alert.loss && (alert.subject === `node/${node.name}` || [...cluster.components.values()].some(component => component.instances.some(isAffected)));
}

// The first lines are the daemon's sentences about the projects that have an instance on the node.
function lostNodeRow(cluster, node, alerts) {
  const stranded = (cluster.instancesOf.get(node.name) ?? []).filter(hasProblem);
  const named = alerts.flatMap(alert => alert.instances).map(id => ({ id }));
  const projects = [...new Set([...stranded, ...named].map(instance => projectOf(cluster, instance)))].filter(project => project && hasProblem(project)).sort(worstFirst);
  const remedies = cluster.mayChange ? stranded.filter(instance => instance.canFailOver).slice(0, MAX_DOWN).map(({ id, label }) => ({ id, name: label })) : [];
  const isOwn = alert => alert.subject === `node/${node.name}`;
  const own = alerts.find(isOwn);
  const [text, ...details] = [
    ...projects.slice(0, MAX_DOWN).map(project => project.summary.text),
    ...(projects.length > MAX_DOWN ? [`${count(projects.length - MAX_DOWN, 'more project is', 'more projects are')} affected.`] : []),
    ...[...alerts].sort((one, other) => isOwn(other) - isOwn(one)).slice(0, MAX_DOWN).map(alert => alert.text),
    ...(own?.command && remedies.length === 0 ? [`Next: ${own.command}`] : []),
  ];
  return {
    key: `!node:${node.name}`,
    open: `node:${node.name}`,
    kind: projects[0]?.summary.level === 'bad' || alerts.some(alert => alertKind(alert) === 'bad') ? 'bad' : 'warning',
    name: node.name,
    state: `${nodeWord(node)}${Number(own?.sinceMs) ? ` since ${clock(own.sinceMs)}` : ''}`,
    text: text ?? '',
    details,
    remedies,
    end: '',
  };
}

// A click opens the affected object if it has a panel. An alert that can be acknowledged or accepted opens its own panel.
function alertRow(cluster, alert, index) {
  const [type] = alert.subject.split('/');
  const name = type === 'component' ? projectOf(cluster, { id: `${nameOf(alert)}/0` })?.name ?? nameOf(alert) : nameOf(alert);
  return {
    key: `alert:${index}`, open: !alert.loss && !alert.acceptable && ['node', 'component', 'instance', 'job'].includes(type) ? `${type}:${name}` : `notice:${idOf(alert)}`,
    kind: alertKind(alert), name: nameOf(alert) || 'more', state: word(alert.code), text: alert.text, details: detailsOf(alert), end: '',
  };
}

function ended(cluster, search) {
  const rows = (cluster.status?.ended ?? [])
    .map(alert => ({ key: `notice:${idOf(alert)}`, kind: 'idle', name: nameOf(alert), state: word(alert.code), text: alert.code === 'failed_over' ? `${clock(alert.sinceMs)}: ${alert.text} ${alert.effect}` : periodOf(alert), end: '' }))
    .filter(row => search(`${row.name} ${row.state} ${row.text}`));
  return rows.length === 0 ? [] : [{ key: 'ended', title: 'Ended recently', text: '' }, ...rows];
}

// Only the leader knows why instances have no node.
function pollCurrent(cluster) {
  cluster.present.seek('');
  const waiting = [...cluster.components.values()].flatMap(component => component.instances).filter(instance => instance.state === 'pending' && !instance.node).slice(0, MAX_PROBLEMS).map(instance => instance.id);
  if (waiting.length > 0 && cluster.status?.quorum) {
    cluster.reasons.seek(waiting);
  }
}

// The first steps for a new cluster, with their commands.
function firstSteps(cluster, isSearch) {
  const steps = [
    ['Deploy a compose project', 'pryvd up'],
    ['Run another service', 'pryvd component apply FILE'],
    ...(cluster.nodes.size === 1 ? [['Add a node', 'pryvd token create']] : []),
  ];
  return cluster.components.size > 0 || isSearch ? [] : [{ key: 'steps', title: 'Next steps', text: '' }, ...steps.map(([name, text]) => ({ key: `step:${name}`, open: '', kind: 'idle', name, state: '', text, end: '' }))];
}

function underWay(cluster, search) {
  const rows = [
    ...cluster.jobs.filter(job => ['running', 'cancelling'].includes(job.state)).map(job => ({ ...jobRow(job), key: `~job:${job.id}`, open: `job:${job.id}` })),
    ...[...cluster.components.values()].filter(component => updateOf(component).kind === 'busy')
      .map(component => ({ key: `~component:${component.name}`, open: `component:${component.name}`, kind: 'busy', name: component.name, state: updateOf(component).text, text: obstacleOf(component), end: `v${component.version}` })),
  ].filter(row => search(`${row.name} ${row.state} ${row.text} ${row.end}`));
  return rows.length === 0 ? [] : [{ key: 'way', title: 'Under way', text: '' }, ...rows.slice(0, MAX_PROBLEMS)];
}

function nodeSummary(cluster) {
  const instances = [...cluster.components.values()].flatMap(component => component.instances);
  return [
    h('div', {}, h('b', {}, count(cluster.nodes.size, 'node')), tally([...cluster.nodes.values()], nodeKind, nodeWord)),
    h('div', {}, h('b', {}, count(instances.length, 'instance')), tally(instances, ({ summary }) => summary.level, ({ summary }) => summary.state)),
  ];
}

const tally = (items, kindOf, wordOf) => [...Map.groupBy(items, wordOf)].sort(([, one], [, other]) => other.length - one.length)
  .map(([state, those]) => h('button', { 'data-search': state, title: `Show what is ${state}` }, mark(kindOf(those[0])), `${those.length.toLocaleString('en')} ${state}`));

function projectRows(cluster, search, isSearch) {
  const projects = [...cluster.components.values()].map(component => ({
    key: `component:${component.name}`,
    kind: component.summary.level,
    state: component.summary.state,
    name: component.name,
    usage: usageOfInstances(cluster.present.answer, component.instances),
    text: component.summary.text || nodesOf(component),
    details: [updateOf(component).text, ...component.sites.slice(0, MAX_SITES).map(site => site.url)].filter(Boolean),
    end: `v${component.version}`,
  })).filter(row => search(`${row.name} ${row.state} ${row.text} ${row.details.join(' ')}`)).sort((one, other) => (other.kind === 'bad') - (one.kind === 'bad') || byName(one, other));
  return [
    ...problems(cluster, search, isSearch),
    ...underWay(cluster, search),
    ...(projects.length > 0 ? [{ key: 'projects', title: 'Projects', usage: ['Cores', 'Memory'], text: '' }, ...projects] : []),
    ...ended(cluster, search),
    ...firstSteps(cluster, isSearch),
  ];
}

function nodesOf({ instances }) {
  const nodes = nodeList(instances.map(instance => instance.node), instances.filter(roleOf).map(instance => instance.node));
  return nodes.length === 0 ? '' : `on ${nodes.length > MAX_LISTED_NODES ? count(nodes.length, 'node') : nodes.join(', ')}`;
}

// Lists all instances that have users; with a search, the users whose name starts with the text.
function userRows(cluster, search, isSearch) {
  const instances = byId(cluster);
  const users = usersOf(cluster);
  const row = (key, name, state, instance, end) =>
    ({ key, open: `instance:${instance}`, kind: kindOf(instances.get(instance)), name, state, text: instances.get(instance)?.node ?? '', end });
  return isSearch ? users.found.map(user => row(`user:${user.component}:${user.name}`, user.name, user.instance, user.instance, ''))
    : users.counts.map(({ instance, users: those }) => row(`users:${instance}`, count(Number(those), 'user'), instance, instance, ''));
}

const usersOf = cluster => cluster.users.answer ?? { counts: [], found: [] };

const byId = cluster => new Map([...cluster.components.values()].flatMap(component => component.instances).map(instance => [instance.id, instance]));

const kindOf = instance => instance?.summary.level ?? 'idle';

function userSummary(cluster) {
  return [h('b', {}, count(usersOf(cluster).counts.reduce((sum, one) => sum + Number(one.users), 0), 'user')), h('span', {}, 'Search by the start of a name.')];
}

// Each host name with the instances that serve it, and with those that did within the last minute.
function trafficRows(cluster, search) {
  const { routes, traffic } = cluster.traffic.answer ?? { routes: [], traffic: [] };
  const instances = byId(cluster);
  const requests = Map.groupBy(traffic, one => one.host);
  const hosts = [...routes, ...(requests.has('') ? [{ host: '', targets: [] }] : [])];
  return hosts.flatMap(({ host, targets, redirect }) => {
    const seen = requests.get(host) ?? [];
    const quiet = targets.filter(target => !seen.some(one => one.instance === target.instance)).map(({ instance }) => ({ instance, proxy: '' }));
    const rows = [...seen, ...quiet].map(one => trafficRow(host, one, instances.get(one.instance))).filter(row => search(`${host} ${row.name} ${row.end}`));
    const state = cluster.status?.needs.find(alert => alert.subject === `host/${host}`)?.text ?? '';
    const healthy = redirect ? `redirects to ${redirect}` : targets.length > 0 || !host ? state : 'no healthy instance';
    return rows.length > 0 || (healthy && search(`${host} ${healthy}`)) ? [{ key: `host:${host}`, open: host && `host:${host}`, title: host || 'Other host names', text: healthy }, ...rows] : [];
  });
}

function trafficRow(host, one, instance) {
  const parts = one.proxy && one.requestRate ? [
    one.errorRate ? `${rate(one.errorRate)} errors/s` : 'no errors', `${rate(one.byteRate / 1000)} KB/s`, `median ${within(one.medianSeconds)}, p99 ${within(one.slowSeconds)}`,
  ] : [];
  return {
    key: `traffic:${host} ${one.instance} ${one.proxy}`, open: `instance:${one.instance || one.proxy}`, kind: one.errorRate ? 'warning' : kindOf(instance),
    name: one.instance || 'the proxy itself', state: one.proxy ? `${rate(one.requestRate)}/s` : '', text: parts.join(', '), end: one.proxy,
  };
}

const rate = number => number.toLocaleString('en', { maximumFractionDigits: number >= 10 ? 0 : 2 });

function trafficSummary(cluster) {
  const { routes, traffic, missing } = cluster.traffic.answer ?? { routes: [], traffic: [], missing: [] };
  return [
    h('b', {}, count(routes.length, 'host name')),
    missing.length > 0 ? h('span', {}, `The proxies of ${missing.join(', ')} are not responding.`)
      : traffic.length > 0 ? h('span', {}, `${rate(traffic.reduce((sum, one) => sum + one.requestRate, 0))} requests/s`)
      : h('span', {}, "No proxy has logged a request: a proxy's component file declares its access log under 'traffic'."),
  ];
}

function jobRow(job) {
  return {
    key: `job:${job.id}`,
    kind: jobKind(job),
    name: jobName(job),
    state: word(job.state),
    text: [isOver(job) ? '' : job.step, job.message].filter(Boolean).join(': '),
    end: since(job.startedMs),
  };
}

function jobRows(cluster, search) {
  return cluster.jobs.map(jobRow).filter(row => search(`job ${row.name} ${row.state} ${row.text}`));
}

// The daemon searches the events and the variables.
function eventRows(cluster) {
  return (cluster.events.answer?.items ?? [])
    .map(event => ({ key: `event:${event.position}`, time: event.timeMs, kind: '', name: event.subject, state: event.kind, text: event.change || event.cause, end: person(event.actor) }));
}

function varRows(cluster) {
  return (cluster.vars.answer?.items ?? [])
    .map(item => ({ key: `var:${item.scope}:${item.key}`, kind: '', name: item.key, state: item.scope, text: item.secret ? 'secret' : readable(item.json), end: `v${item.version}` }));
}

const byName = (one, other) => one.name.localeCompare(other.name, 'en', { numeric: true });
