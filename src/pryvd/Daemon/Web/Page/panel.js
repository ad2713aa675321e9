// The details panel beside the list. Its fields follow the cluster; history and output are fetched when it opens.

import { actions } from './actions.js';
import { alertsOn, drawAlert, hasEnded, idOf, nameOf, periodOf } from './alerts.js';
import { get, stream } from './api.js';
import { canLookUp, projectOf, standbysOn } from './cluster.js';
import { copyList } from './copies.js';
import { clock, count, duration, h, mark, since, visible } from './dom.js';
import { showCharts, usageOfInstances } from './figures.js';
import { lineOf, logForm, showLine } from './logs.js';
import { followOutput, showLines } from './output.js';
import { hasProblem, isHealthy, isOver, jobKind, jobName, nodeKind, nodeList, nodeWord, person, readable, updateOf, whyOf, word, worstFirst } from './states.js';

const MAX_UNSTATED_AGE_MS = 5000;
const MAX_INSTANCES = 200;
const FIRST_LINES = 200;
const MAX_HISTORY = 20;
const STALE = { 'mode.stale': true };

export class Panel {
  #host;
  #cluster;
  #linkTo;
  #key = '';
  #look = '';
  #title;
  #facts;
  #more;
  #moreLook;
  #past;
  #end;
  #hasExisted = false;

  // linkTo(key) is the address of another panel.
  constructor(host, cluster, linkTo) {
    [this.#host, this.#cluster, this.#linkTo] = [host, cluster, linkTo];
  }

  open(key) {
    if (key === this.#key) {
      return;
    }

    this.#end?.abort();
    [this.#key, this.#look, this.#moreLook, this.#hasExisted] = [key, '', undefined, false];
    this.#host.hidden = !key;
    if (key) {
      this.#facts = h('div', { class: 'facts' });
      this.#title = h('h2', {}, split(key)[1]);
      this.#more = h('div', { class: 'more' });
      this.#past = { box: h('section', {}), at: undefined };
      this.#host.replaceChildren(
        h('header', {}, this.#title, h('a', { class: 'close', href: this.#linkTo(''), title: 'Close (Esc)', 'aria-label': 'Close' }, '×')), this.#facts, this.#more, this.#past.box);
      this.update();
    }
  }

  update() {
    if (!this.#key) {
      return;
    }

    const [kind, id] = split(this.#key);
    const { found, note } = this.#find(kind, id);
    this.#updateMore(kind, id, found);
    if (!found) {
      this.#look !== note && this.#facts.replaceChildren(h('p', { class: 'note' }, note));
      this.#look = note;
      return;
    }

    this.#hasExisted = true;
    this.#updateFacts(kind, id, found);
    for (const box of this.#facts.querySelectorAll('[data-live]')) {
      const parts = LIVE[box.dataset.live](this.#cluster, found, kind, id);
      if (box.innerHTML !== parts.map(part => part.outerHTML).join('')) {
        box.replaceChildren(...parts);
      }
    }

    for (const cell of this.#facts.querySelectorAll('[data-why]')) {
      const instance = findInstance(this.#cluster, cell.dataset.why);
      const text = visible(instance && hasProblem(instance) ? whyOf(this.#cluster, instance) : instance?.detail ?? '');
      cell.textContent !== text && (cell.textContent = text);
    }

    for (const cell of this.#facts.querySelectorAll('[data-used-by]')) {
      cell.textContent = usageOfInstances(this.#cluster.present.answer, [{ id: cell.dataset.usedBy }]).filter(Boolean).join(' cores, ');
    }
  }

  // The page may lack an object that is new, old or outside the search, so only the daemon can say that there is none.
  #find(kind, id) {
    const cluster = this.#cluster;
    const found = cluster.isLoaded ? FIND[kind]?.(cluster, id) : undefined;
    if (found || !cluster.isLoaded || !cluster.status || (kind === 'host' && !cluster.traffic.answer)) {
      return { found, note: 'Loading' };
    }

    const absent = this.#hasExisted ? 'This no longer exists.' : 'This does not exist.';
    if (!canLookUp(kind)) {
      return { note: kind === 'notice' ? 'This alert has ended.' : absent };
    }

    const { lookup } = cluster;
    lookup.seek({ kind, id, isStale: !cluster.status.quorum }, kind === 'event' ? 0 : cluster.revisions.events);
    if (lookup.isOpen || !lookup.answer) {
      return { note: (!lookup.isOpen && lookup.failure?.message) || 'Loading' };
    }

    // The other panels also need the page's lists, which the next event updates.
    return lookup.answer.found ? { found: ['job', 'var', 'event'].includes(kind) && lookup.answer.found, note: 'Loading' } : { note: absent };
  }

  // The summary of a project is drawn on its own, because it may contain an age.
  #updateFacts(kind, id, found) {
    const nodes = [...this.#cluster.nodes.values()].map(nodeWord);
    const look = JSON.stringify([kind === 'component' ? { ...found, summary: undefined, safety: undefined } : found, kind === 'node' ? [this.#cluster.instancesOf.get(id), standbysOn(this.#cluster, id)] : nodes, this.#cluster.status?.quorum], withoutStandbys);
    if (look !== this.#look) {
      this.#look = look;
      if (TITLE[kind]) {
        this.#title.replaceWith(this.#title = h('h2', {}, TITLE[kind](found)));
      }

      this.#facts.replaceChildren(...FACTS[kind](found, this.#cluster, this.#linkTo));
      if (PAST[kind]) {
        this.#showPast(PAST[kind], found.name, PAST[kind].changesWith(found));
      }
    }
  }

  // Charts and output start when the object is known, and again when an instance gets other parts.
  #updateMore(kind, id, found) {
    const look = found ? JSON.stringify(found.parts ?? []) : undefined;
    if (look === this.#moreLook) {
      return;
    }

    this.#moreLook = look;
    this.#end?.abort();
    this.#more.replaceChildren();
    const { signal } = this.#end = new AbortController();
    found && MORE[kind]?.(id, this.#more, signal, this.#cluster, found).catch(failure => {
      if (!signal.aborted) {
        this.#more.append(h('p', { class: 'note' }, failure.message));
      }
    });
  }

  // The history is fetched again only when it has grown.
  async #showPast({ title, read }, id, at) {
    const past = this.#past;
    if (past.at !== at) {
      past.at = at;
      const rows = await read(id).catch(failure => [[failure.message]]);
      past.at === at && past.box.replaceChildren(h('h3', {}, title), table(rows.slice(0, MAX_HISTORY)));
    }
  }
}

const split = key => [key.slice(0, key.indexOf(':')), key.slice(key.indexOf(':') + 1)];

const withoutStandbys = (key, value) => (key === 'standby' ? undefined : value);

const FIND = {
  node: (cluster, name) => cluster.nodes.get(name),
  machine: (cluster, name) => cluster.machines.find(machine => machine.name === name),
  component: (cluster, name) => projectOf(cluster, { id: `${name}/0` }),
  instance: findInstance,
  event: (cluster, position) => cluster.events.answer?.items.find(event => event.position === position),
  notice: (cluster, id) => [...cluster.status?.needs ?? [], ...cluster.status?.ended ?? []].find(alert => idOf(alert) === id),
  job: (cluster, id) => cluster.jobs.find(job => job.id === id),
  line: (_, id) => lineOf(id),
  host(cluster, name) {
    cluster.traffic.seek('');
    return cluster.traffic.answer?.routes.find(route => route.host === name);
  },
};

// Maps the output of a part to its instance: wiki/0/db to wiki/0.
function findInstance(cluster, id) {
  const whole = id.split('/').slice(0, 2).join('/');
  return projectOf(cluster, { id: whole })?.instances.find(instance => instance.id === whole);
}

// Titles for objects whose id is not readable.
const TITLE = { component: project => project.name, event: event => event.subject, var: item => item.key, job: jobName, notice: alert => `${nameOf(alert)}: ${word(alert.code)}`, line: line => line.instance ?? line.node };

// Parts of a panel whose text changes with time. They are redrawn on their own, so that buttons keep the focus.
const LIVE = {
  alerts: (cluster, found, kind) => alertsOn(cluster, kind, found.id ?? found.name).map(drawAlert),
  standing(cluster, project) {
    const { summary, sites } = project;
    sites.length > 0 && cluster.traffic.seek('');
    return [facts({
      State: drawSummary(summary),
      URL: sites.length > 0 && h('span', {}, sites.map(site => h('div', {}, site.pattern ? site.url : h('a', { href: site.url, target: '_blank', rel: 'noreferrer' }, site.url), site.served === false ? ' is down' : ''))),
      Traffic: sites.length > 0 && cluster.traffic.answer && trafficOf(cluster, sites),
      Version: `v${project.version}`,
      Update: updateOf(project).text,
    })];
  },
  services(cluster, project) {
    const services = (detailsOf(cluster, project)?.services ?? []).filter(service => service.name !== project.name);
    const rows = services.map(({ name, summary, ready, copies, nodes, primaryNodes }) => h('li', { class: 'service' },
      mark(summary.level), h('b', {}, name.slice(project.name.length + 1)), h('span', {}, word(summary.state), copies > 1 ? `, ${ready} of ${copies} ready` : ''),
      h('span', {}, summary.text), h('span', {}, nodeList(nodes, primaryNodes).join(', '))));
    return rows.length === 0 ? [] : [h('h3', {}, count(rows.length, 'service'), project.summary.state === 'unknown' ? ', as last known' : ''), h('ul', {}, rows)];
  },
  safety(cluster, project) {
    const details = detailsOf(cluster, project);
    if (!details?.safety) {
      return [];
    }

    cluster.status.quorum && cluster.history.seek(project.name);
    const snapshots = cluster.history.answer?.name === project.name ? cluster.history.answer.times : undefined;
    const { summary, testedMs, notBackedUp, risks } = details.safety;
    const standbys = project.instances.filter(instance => instance.standby).slice(0, MAX_HISTORY);
    const { level, text } = withAge(summary, details);
    return [h('h3', {}, 'Data'), facts({
      'If its machine is lost': stated(level, text),
      'At risk': risks.length > 0 && stated('warning', risks.join('; ')),
      Standby: standbys.length === 0 ? 'none' : h('span', {}, standbys.map(instance => drawStandby(instance, details, standbys.length > 1 ? `${instance.id}: ` : ''))),
      'Last backup': lastBackupOf(details.safety),
      'Not backed up': notBackedUp.length > 0 && stated('bad', notBackedUp.join(', ')),
      'Last tested restore': ago(testedMs, 'never'),
      History: snapshots && (snapshots.length === 0 ? 'none' : `${count(snapshots.length, 'snapshot')}, back to ${clock(Math.min(...snapshots))}`),
    })];
  },
  drill(cluster, project) {
    const drill = detailsOf(cluster, project)?.lastDrill;
    return drill ? [h('h3', {}, 'Last drill'), table([[clock(drill.endedMs), `${drill.outcome}: ${drill.message}`]])] : [];
  },
  failovers(cluster, { name }) {
    cluster.failovers.seek('');
    const own = (cluster.failovers.answer ?? []).filter(report => projectOf(cluster, { id: nameOf(report) })?.name === name).slice(0, MAX_HISTORY);
    return own.length === 0 ? [] : [h('h3', {}, 'Failovers'), table(own.map(report => [clock(report.sinceMs), report.text]))];
  },
  // Only the leader knows the restarts, the standby's age and the plan.
  outlook(cluster, instance) {
    const details = detailsOf(cluster, projectOf(cluster, instance));
    const restarts = details?.instances.find(({ id }) => id === instance.id)?.restarts;
    const { explanation } = cluster;
    cluster.status?.quorum && explanation.seek([instance.id], instance);
    const next = cluster.status?.quorum && !explanation.failure && explanation.answer?.get(instance.id);
    return [facts({
      Standby: instance.standby && drawStandby(instance, details),
      Restarts: restarts && `${count(restarts.count, 'time')} within a day, last at ${clock(restarts.lastMs)}: ${restarts.last}`,
      Next: next,
    })];
  },
};

const ago = (ms, none) => (Number(ms) ? `${since(ms)} ago, at ${clock(ms)}` : none);

function lastBackupOf({ backupMs, backupMayBeNewer, backupInterval }) {
  if (backupMayBeNewer) {
    return `unknown while a node does not answer, but not before ${clock(backupMs)}`;
  }

  return Number(backupInterval?.unchangedSinceMs) ? `unchanged since the backup of ${clock(backupInterval.unchangedSinceMs)}` : ago(backupMs, 'none');
}

// Returns the project with what its nodes and the leader report, once that has arrived.
function detailsOf(cluster, project) {
  cluster.project.seek({ name: project.name, isStale: !cluster.status?.quorum }, project);
  return cluster.status && cluster.project.answer?.name === project.name ? cluster.project.answer : undefined;
}

// The daemon states the age of what it knows. The page adds the age of an answer that it could not refresh.
const withAge = (summary, { receivedMs }) => (Date.now() - receivedMs <= MAX_UNSTATED_AGE_MS ? summary
  : { ...summary, level: summary.level === 'good' ? 'warning' : summary.level, text: `${summary.text} This answer is ${since(receivedMs)} old.`.trim() });

// The details count only if they speak of the same standby, which changes at a failover.
function drawStandby({ id, standby }, details, prefix = '') {
  const reported = details?.instances.find(instance => instance.id === id)?.standby;
  if (reported?.node !== standby.node) {
    return h('div', {}, `${prefix}on ${standby.node}`);
  }

  const summary = withAge(reported.summary, details);
  return h('div', {}, drawSummary({ ...summary, state: `${prefix}${summary.state}, on ${standby.node}` }));
}

const drawSummary = ({ level, state, text }) => h('span', {}, mark(level), state, text && h('small', {}, text));

function trafficOf(cluster, sites) {
  const series = (cluster.traffic.answer?.traffic ?? []).filter(one => sites.some(site => site.host === one.host));
  const perMinute = field => Math.round(60 * series.reduce((sum, one) => sum + one[field], 0));
  return `${count(perMinute('requestRate'), 'request')} and ${count(perMinute('errorRate'), 'error')} in the last minute`;
}

const live = part => h('div', { 'data-live': part });

const FACTS = {
  node: (node, cluster, linkTo) => [
    live('alerts'),
    facts({
      State: stated(nodeKind(node), nodeWord(node)), Address: node.address, Datacenter: node.datacenter, Group: node.group, Duties: node.duties.join(', '),
      Tags: Object.entries(node.tags).map(([key, value]) => `${key}=${value}`).join(', '), Version: node.version, Logs: searchLink(node.name),
      'Standby of': standbysOn(cluster, node.name).slice(0, MAX_INSTANCES).join(', '),
    }),
    ...actions('node', node, cluster),
    ...instances(cluster.instancesOf.get(node.name) ?? [], cluster, linkTo, () => ''),
  ],
  machine: machine => [facts({
    State: `${machine.commissioned ? 'commissioned' : 'discovered'}, not in the cluster yet`, Address: machine.address, Source: machine.source,
    Missing: Number(machine.missingSinceMs) ? `since ${clock(machine.missingSinceMs)}` : '', Group: machine.group,
    Tags: Object.entries(machine.tags).map(([key, value]) => `${key}=${value}`).join(', '),
  })],
  component: (component, cluster, linkTo) => [
    live('alerts'),
    live('standing'),
    ...actions('component', component, cluster),
    live('services'),
    live('safety'),
    live('drill'),
    live('failovers'),
    ...instances(component.instances, cluster, linkTo, instance => instance.node || 'no node'),
    h('details', {}, h('summary', {}, 'Specification'), h('pre', {}, ...linesOf(component.specJson))),
  ],
  instance: (instance, cluster, linkTo) => [
    live('alerts'),
    facts({
      State: stated(instance.summary.level, `${instance.summary.state}${Number(instance.sinceMs) && !['unknown', 'scheduled'].includes(instance.state) ? ` since ${clock(instance.sinceMs)}` : ''}`),
      Role: instance.role && `${instance.role}${Number(instance.behind) ? `, ${instance.behind} behind` : ''}`,
      Detail: isHealthy(instance) || !instance.summary.text ? instance.detail : `${instance.id} ${instance.summary.text}`,
      Node: instance.node ? h('a', { href: linkTo(`node:${instance.node}`) }, instance.node) : 'none yet',
      Why: instance.reason,
      Project: h('a', { href: linkTo(`component:${projectOf(cluster, instance).name}`) }, projectOf(cluster, instance).name),
      Version: Number(instance.specVersion) ? `v${instance.specVersion}` : '',
      Parts: (instance.parts ?? []).join(', '),
      'Next run': Number(instance.nextRunMs) ? clock(instance.nextRunMs) : '',
      Ports: Object.entries(instance.ports).map(([name, port]) => `${name} ${instance.address}:${port}`).join(', '),
      Logs: searchLink(instance.id),
    }),
    live('outlook'),
    ...actions('instance', instance, cluster),
    ...runs(instance.runs ?? []),
  ],
  notice: (alert, cluster, linkTo) => [
    hasEnded(cluster, alert) ? h('p', { class: 'alert' }, alert.text) : drawAlert(alert),
    facts({ Subject: subjectLink(alert.subject, linkTo), When: hasEnded(cluster, alert) && periodOf(alert) }),
    ...(alert.loss || alert.acceptable || hasEnded(cluster, alert) ? actions('alert', alert, cluster) : []),
  ],
  host: ({ targets }, _, linkTo) => [facts({
    'Served by': targets.length > 0 ? h('span', {}, targets.flatMap((target, index) => [index ? ', ' : '', h('a', { href: linkTo(`instance:${target.instance}`) }, target.instance)])) : 'no healthy instance',
  })],
  line: ({ timeMs, node, instance, category }, cluster, linkTo) => [facts({
    Time: clock(timeMs), Node: h('a', { href: linkTo(`node:${node}`) }, node), Instance: instance && h('a', { href: linkTo(`instance:${instance}`) }, instance), Category: category,
  })],
  event: (event, cluster, linkTo) => [
    facts({ Time: clock(event.timeMs), Subject: subjectLink(event.subject, linkTo), What: event.kind, By: person(event.actor), Cause: event.cause, Change: event.change }),
    ...[['Before', event.old], ['After', event.new]].filter(([, json]) => json).map(([name, json]) => h('details', {}, h('summary', {}, name), h('pre', {}, ...linesOf(json)))),
  ],
  var: (item, cluster) => [
    facts({ Scope: item.scope, Version: `v${item.version}`, Changed: `${clock(item.timeMs)} by ${person(item.actor)}`, Value: item.secret ? "secret: 'pryvd var get KEY --reveal' shows it" : undefined }),
    ...actions('var', item, cluster),
    item.secret ? '' : h('pre', {}, ...linesOf(item.json)),
  ],
  job: (job, cluster) => [
    facts({
      Job: job.id, State: stated(jobKind(job), word(job.state)), Message: job.message, Cause: job.cause,
      Started: `${clock(job.startedMs)} by ${person(job.actor)}`, Changed: clock(job.changedMs), 'Works on': job.node,
    }),
    job.state === 'done' ? '' : h('ol', {}, job.steps.map(step => h('li', { 'aria-current': step === job.step && 'step' }, step))),
    ...(isOver(job) || job.state === 'cancelling' ? [] : cluster.mayChange ? actions('job', job, cluster) : [commandsOf(job)]),
  ],
};

// The runs of a scheduled instance, newest first. Each links to its output.
const runs = past => (past.length === 0 ? [] : [h('h3', {}, 'Last runs'), h('ul', { class: 'runs' }, past.map(run => h('li', {},
  h('button', { type: 'button', title: 'Show its output', onclick: event => showLines(event.target.closest('#panel'), Number(run.startMs), Number(run.endMs)) },
    mark(run.failure ? 'bad' : 'good'), ` ${clock(run.startMs)}, took ${run.endMs - run.startMs < 1000 ? `${run.endMs - run.startMs} ms` : duration(run.endMs - run.startMs)}`, run.failure ? `: ${run.failure}` : ''))))]);

// The object's history, newest first.
const PAST = {
  node: {
    title: 'History', changesWith: node => nodeWord(node),
    read: async name => (await get('Nodes/GetNode', { node: name, ...STALE })).history.map(step => [clock(step.timeMs), step.to, step.cause]),
  },
  component: {
    title: 'Versions', changesWith: component => `${component.version} ${updateOf(component).state}`,
    read: async name => (await get('Components/GetComponentHistory', { name, ...STALE })).versions.map((version, index) => [
      `v${version.version}`, Number(version.timeMs) ? clock(version.timeMs) : '', index === 0 && ['open', 'ran'].includes(version.fate) ? 'present' : version.fate === 'open' ? '' : version.fate, changesOf(version)]),
  },
};

const changesOf = ({ commit, reason, changes }) => h('div', {}, commit ? h('div', { title: commit }, `commit ${commit.slice(0, 10)}`) : '', reason, changes.length > 0 ? h('pre', {}, changes.map(text => h('div', {}, text))) : '');

// Started once.
const MORE = {
  component: async (_, host, signal, cluster, { name }) => host.append(outputOf(name, signal, cluster), copyList(name, signal, cluster)),
  host: (name, host, signal) => showCharts(`host/${name}`, host, signal),
  node: (name, host, signal) => showCharts(`node/${name}`, host, signal),
  instance(address, host, signal, _, { id, parts }) {
    showCharts(`instance/${id}`, host, signal);
    return parts.length === 0 ? followInstance(id, host, signal) : followOneOf(parts, part => `${id}/${part}`, host, signal, address.split('/')[2]);
  },
  job: (id, host, signal) => followOutput(() => stream('Jobs/WatchJob', { id }, signal), news => news.output?.lines.lines ?? [], host, signal),
  line: showLine,
};

const followInstance = (source, host, signal) =>
  followOutput(() => stream('Logs/ReadLogs', { instance: source, tail: FIRST_LINES, follow: true }, signal), message => message.lines, host, signal);

// Follows one choice at a time, because a browser allows only a few connections to one host.
function followOneOf(choices, sourceOf, host, signal, wanted) {
  const first = choices.includes(wanted) ? wanted : choices[0];
  const box = h('section', {});
  let end;
  const show = choice => {
    end?.abort();
    end = new AbortController();
    box.replaceChildren();
    return followInstance(sourceOf(choice), box, AbortSignal.any([signal, end.signal]));
  };
  host.append(h('label', {}, 'Service ', h('select', { onchange: event => show(event.target.value) }, choices.map(choice => h('option', { selected: choice === first }, choice)))), box);
  return show(first);
}

// The output of a project is read only while its section is open.
function outputOf(name, signal, cluster) {
  const box = h('section', {});
  let end;
  const toggle = ({ target }) => {
    end?.abort();
    end = new AbortController();
    box.replaceChildren();
    const sources = (cluster.components.get(name)?.instances ?? []).filter(instance => instance.node).slice(0, MAX_INSTANCES)
      .flatMap(({ id, parts }) => (parts.length > 0 ? parts.map(part => `${id}/${part}`) : [id]));
    if (target.open && sources.length > 0) {
      followOneOf(sources, source => source, box, AbortSignal.any([signal, end.signal]));
    }
  };
  return h('details', { class: 'log', ontoggle: toggle }, h('summary', {}, 'Output'), box);
}

const commandsOf = ({ id, state }) => h('p', { class: 'note' }, `${['waiting', 'halted'].includes(state) ? `'pryvd job approve ${id}' continues it, ` : ''}'pryvd job cancel ${id}' cancels it.`);

const facts = values => h('dl', {}, Object.entries(values).filter(([, value]) => value).flatMap(([name, value]) => [h('dt', {}, name), h('dd', {}, value)]));

// The search also finds the collected lines of a node that is no longer reachable.
const searchLink = source => h('a', { href: '#logs', onclick: () => logForm.lookFor(source) }, 'search the collected logs');

// Subjects are written as kind/name.
function subjectLink(subject, linkTo) {
  const [kind] = subject.split('/');
  return ['node', 'component', 'instance', 'job'].includes(kind) ? h('a', { href: linkTo(subject.replace('/', ':')) }, subject) : '';
}

const stated = (kind, text) => h('span', {}, mark(kind), text);

function instances(all, cluster, linkTo, end) {
  const shown = [...all].sort(worstFirst).slice(0, MAX_INSTANCES);
  return [
    h('h3', {}, count(all.length, 'instance'), cluster.status?.quorum === false ? ', as last known' : ''),
    h('ul', {}, shown.map(instance => h('li', {}, h('a', { href: linkTo(`instance:${instance.id}`) },
      mark(instance.summary.level), h('b', {}, instance.id), h('span', {}, `${hasProblem(instance) && instance.summary.text ? '' : instance.summary.state} ${instance.role}`.trim()), h('span', { 'data-why': instance.id }), h('span', { 'data-used-by': instance.id }), h('span', {}, end(instance)))))),
    all.length > shown.length ? h('p', { class: 'note' }, `${count(all.length - shown.length, 'more', 'more')}: search for them among the nodes.`) : '',
  ].filter(Boolean);
}

const table = rows => h('table', {}, rows.map(cells => h('tr', {}, cells.map(cell => h('td', {}, cell)))));

// Formats JSON over several lines, and escapes each line separately.
const linesOf = json => readable(json, 2).split('\n').map(one => h('div', {}, one));
