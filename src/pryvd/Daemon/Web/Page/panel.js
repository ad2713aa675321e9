// The details panel beside the list. Its fields follow the cluster; history and output are fetched when it opens.

import { actions } from './actions.js';
import { alertsOn, drawAlert, hasEnded, idOf, nameOf, periodOf, safetyOf } from './alerts.js';
import { ApiError, get, stream } from './api.js';
import { copyList } from './copies.js';
import { clock, count, duration, h, mark, since, visible } from './dom.js';
import { showCharts, usageOfInstances } from './figures.js';
import { lineOf, logForm, showLine } from './logs.js';
import { followOutput, showLines } from './output.js';
import { projectOf, servicesOf, sitesOf, standingOf } from './projects.js';
import { changeOf, healthOf, instanceKind, instanceWord, isOver, hasProblem, jobKind, jobName, nodeKind, nodeWord, person, readable, updateOf, whyOf, word, worstFirst } from './states.js';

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
  #past;
  #end;

  // linkTo(key) is the address of another panel.
  constructor(host, cluster, linkTo) {
    [this.#host, this.#cluster, this.#linkTo] = [host, cluster, linkTo];
  }

  open(key) {
    if (key === this.#key) {
      return;
    }

    this.#end?.abort();
    this.#end = new AbortController();
    [this.#key, this.#look] = [key, ''];
    this.#host.hidden = !key;
    if (key) {
      const [kind, id] = split(key);
      this.#facts = h('div', { class: 'facts' });
      this.#title = h('h2', {}, id);
      const more = h('div', { class: 'more' });
      this.#past = { box: h('section', {}), at: undefined };
      this.#host.replaceChildren(
        h('header', {}, this.#title, h('a', { class: 'close', href: this.#linkTo(''), title: 'Close (Esc)', 'aria-label': 'Close' }, '×')), this.#facts, more, this.#past.box);
      this.update();
      MORE[kind]?.(id, more, this.#end.signal, this.#cluster).catch(failure => {
        if (!this.#end.signal.aborted || failure instanceof ApiError) {
          more.append(h('p', { class: 'note' }, failure.message));
        }
      });
    }
  }

  update() {
    if (!this.#key) {
      return;
    }

    this.#updateFacts();
    const [kind, id] = split(this.#key);
    for (const box of this.#facts.querySelectorAll('[data-live]')) {
      const parts = LIVE[box.dataset.live](this.#cluster, kind, id);
      if (box.textContent !== parts.map(part => part.textContent).join('')) {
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

  #updateFacts() {
    const [kind, id] = split(this.#key);
    const found = FIND[kind]?.(this.#cluster, id);
    const isLoaded = this.#cluster.isLoaded && !(kind === 'var' && this.#cluster.vars.isOpen);
    const look = JSON.stringify(found ?? isLoaded) + (kind === 'node' ? JSON.stringify(this.#cluster.instancesOf.get(id) ?? []) : '');
    if (look !== this.#look) {
      this.#look = look;
      if (found && TITLE[kind]) {
        this.#title.replaceWith(this.#title = h('h2', {}, TITLE[kind](found)));
      }

      this.#facts.replaceChildren(...(found ? FACTS[kind](found, this.#cluster, this.#linkTo) : [h('p', { class: 'note' }, isLoaded ? 'This no longer exists.' : 'Loading')]));
      if (found && PAST[kind]) {
        this.#showPast(PAST[kind], id, PAST[kind].changesWith(found));
      }
    }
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

const FIND = {
  node: (cluster, name) => cluster.nodes.get(name),
  machine: (cluster, name) => cluster.machines.find(machine => machine.name === name),
  component: (cluster, name) => cluster.components.get(name),
  instance: findInstance,
  event: (cluster, position) => cluster.events.find(event => event.position === position),
  var: (cluster, name) => cluster.vars.answer.find(item => `${item.scope}:${item.key}` === name),
  notice: (cluster, id) => [...cluster.status?.needs ?? [], ...cluster.status?.ended ?? []].find(alert => idOf(alert) === id),
  job: (cluster, id) => cluster.jobs.find(job => job.id === id),
  line: (_, id) => lineOf(id),
  host: (cluster, name) => cluster.traffic.answer?.routes.find(route => route.host === name),
};

// Maps the output of a part to its instance: wiki/0/db to wiki/0.
function findInstance(cluster, id) {
  const whole = id.split('/').slice(0, 2).join('/');
  return projectOf(cluster, { id: whole })?.instances.find(instance => instance.id === whole);
}

// Titles for objects whose id is not readable.
const TITLE = { event: event => event.subject, var: item => item.key, job: jobName, notice: alert => `${nameOf(alert)}: ${word(alert.code)}`, line: line => line.instance ?? line.node };

// Parts of a panel whose text changes with time. They are redrawn on their own, so that buttons keep the focus.
const LIVE = {
  // A missing replica is not red while the project serves and another follower has its data.
  alerts(cluster, kind, id) {
    const project = kind === 'component' && cluster.components.get(id);
    const isSafe = project && standingOf(cluster, project).kind !== 'bad' && project.instances.some(({ role, state }) => role === 'follower' && state === 'healthy');
    return alertsOn(cluster, kind, id).map(alert => (isSafe && alert.code === 'replica_missing' ? drawAlert(alert, 'unknown') : drawAlert(alert)));
  },
  standing(cluster, _, name) {
    cluster.traffic.seek('');
    const component = cluster.components.get(name);
    const [{ kind, state }, sites] = [standingOf(cluster, component), sitesOf(cluster, component)];
    return [facts({
      State: stated(kind, kind === 'busy' ? healthOf(component) : state),
      URL: sites.length > 0 && h('span', {}, sites.map(site => h('div', {}, site.isLink ? h('a', { href: site.url, target: '_blank', rel: 'noreferrer' }, site.url) : site.url, site.isServed === false ? ' is down' : ''))),
      Traffic: sites.length > 0 && trafficOf(cluster, sites),
      Version: `v${component.version}`,
      Update: updateOf(component).text,
    })];
  },
  services(cluster, _, name) {
    const component = cluster.safety.answer?.name === name ? cluster.safety.answer : cluster.components.get(name);
    const rows = servicesOf(cluster, component).map(service => h('li', { class: 'service' }, mark(service.kind), h('b', {}, service.name), h('span', {}, service.state), h('span', {}, service.why), h('span', {}, service.nodes)));
    return rows.length === 0 ? [] : [h('h3', {}, count(rows.length, 'service')), h('ul', {}, rows)];
  },
  safety(cluster, _, name) {
    cluster.safety.seek({ name, isStale: !cluster.status?.quorum });
    const { answer } = cluster.safety;
    if (answer?.name !== name || !answer.safety) {
      return [];
    }

    cluster.history.seek(name);
    const snapshots = cluster.history.answer?.name === name ? cluster.history.answer.times : undefined;
    const { instances } = cluster.components.get(name);
    const isDown = instances.some(instance => instance.isDown);
    const isAllReplicated = instances.every(instance => instance.role || instance.home === 'anywhere');
    const hasFollower = isAllReplicated && instances.some(instance => instance.role === 'follower');
    return [h('h3', {}, 'Data'), facts(safetyOf(answer.safety, snapshots, { isDown, hasFollower }))];
  },
  drill(cluster, _, name) {
    const { answer } = cluster.safety;
    const drill = answer?.name === name && answer.lastDrill;
    return drill ? [h('h3', {}, 'Last drill'), table([[clock(drill.endedMs), `${drill.outcome}: ${drill.message}`]])] : [];
  },
  failovers(cluster, _, name) {
    cluster.failovers.seek('');
    const own = (cluster.failovers.answer ?? []).filter(report => projectOf(cluster, { id: nameOf(report) })?.name === name).slice(0, MAX_HISTORY);
    return own.length === 0 ? [] : [h('h3', {}, 'Failovers'), table(own.map(report => [clock(report.sinceMs), report.text]))];
  },
};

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
      State: stated(instanceKind(instance), `${instanceWord(instance)}${Number(instance.sinceMs) && !['unknown', 'scheduled'].includes(instance.state) ? ` for ${since(instance.sinceMs)}` : ''}`),
      Role: instance.role && `${instance.role}${Number(instance.behind) ? `, ${instance.behind} behind` : ''}`,
      Detail: instance.detail,
      Node: instance.node ? h('a', { href: linkTo(`node:${instance.node}`) }, instance.node) : 'none yet',
      Why: instance.reason,
      Project: h('a', { href: linkTo(`component:${projectOf(cluster, instance).name}`) }, projectOf(cluster, instance).name),
      Version: Number(instance.specVersion) ? `v${instance.specVersion}` : '',
      Parts: (instance.parts ?? []).join(', '),
      'Next run': Number(instance.nextRunMs) ? clock(instance.nextRunMs) : '',
      Ports: Object.entries(instance.ports).map(([name, port]) => `${name} ${instance.address}:${port}`).join(', '),
      Logs: searchLink(instance.id),
    }),
    ...actions('instance', instance, cluster),
    ...runs(instance.runs ?? []),
  ],
  notice: (alert, cluster, linkTo) => [
    hasEnded(cluster, alert) ? h('p', { class: 'alert' }, alert.text) : drawAlert(alert),
    facts({ Subject: subjectLink(alert.subject, linkTo), When: hasEnded(cluster, alert) && periodOf(alert) }),
    ...(alert.loss || hasEnded(cluster, alert) ? actions('alert', alert, cluster) : []),
  ],
  host: ({ targets }, _, linkTo) => [facts({
    'Served by': targets.length > 0 ? h('span', {}, targets.flatMap((target, index) => [index ? ', ' : '', h('a', { href: linkTo(`instance:${target.instance}`) }, target.instance)])) : 'no healthy instance',
  })],
  line: ({ timeMs, node, instance, category }, cluster, linkTo) => [facts({
    Time: clock(timeMs), Node: h('a', { href: linkTo(`node:${node}`) }, node), Instance: instance && h('a', { href: linkTo(`instance:${instance}`) }, instance), Category: category,
  })],
  event: (event, cluster, linkTo) => [
    facts({ Time: clock(event.timeMs), Subject: subjectLink(event.subject, linkTo), What: event.kind, By: person(event.actor), Cause: event.cause, Change: changeOf(event) }),
    ...[['Before', event.old], ['After', event.new]].filter(([, json]) => json).map(([name, json]) => h('section', {}, h('h3', {}, name), h('pre', {}, ...linesOf(json)))),
  ],
  var: (item, cluster) => [
    facts({ Scope: item.scope, Version: `v${item.version}`, Changed: `${clock(item.timeMs)} by ${person(item.actor)}`, Value: item.secret ? "secret: 'pryvd var get KEY --reveal' shows it" : undefined }),
    ...actions('var', item, cluster),
    item.secret ? '' : valueOf(item),
  ],
  job: (job, cluster) => [
    facts({
      Job: job.id, State: stated(jobKind(job), word(job.state)), Message: job.message, Cause: job.cause,
      Started: `${clock(job.startedMs)} by ${person(job.actor)}`, Changed: clock(job.changedMs), 'Works on': job.node,
    }),
    h('ol', {}, job.steps.map(step => h('li', { 'aria-current': step === job.step && 'step' }, step))),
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

const changesOf = ({ reason, changes }) => h('div', {}, reason, changes.length > 0 ? h('pre', {}, changes.map(text => h('div', {}, text))) : '');

// Fetched once.
const MORE = {
  component: async (name, host, signal, cluster) => host.append(outputOf(name, signal, cluster), copyList(name, signal, cluster)),
  host: (name, host, signal) => showCharts(`host/${name}`, host, signal),
  node: (name, host, signal) => showCharts(`node/${name}`, host, signal),
  async instance(id, host, signal, cluster) {
    showCharts(`instance/${findInstance(cluster, id)?.id ?? id}`, host, signal);
    const next = h('section', {});
    host.append(next);
    const following = followParts(findInstance(cluster, id)?.parts ?? [], id, host, signal);
    if (cluster.status?.quorum !== false) {
      // Only the leader knows this.
      const why = await get('Components/ExplainInstance', { instance: id }, signal);
      const { restarts, standby } = why.instance ?? {};
      next.append(...(restarts ? [h('p', {}, `Ended unasked ${count(restarts.count, 'time')} within a day, last at ${clock(restarts.lastMs)}: ${restarts.last}`)] : []));
      next.append(...(standby ? [h('p', {}, `Standby on ${standby.node}${Number(standby.momentMs) ? `, with the data of ${clock(standby.momentMs)}` : ', not complete yet'}${standby.problem ? `: ${standby.problem}` : ''}`)] : []));
      next.append(...(why.next.length > 0 ? [h('h3', {}, 'Next'), ...why.next.map(text => h('p', {}, text))] : []));
    }

    await following;
  },
  job: (id, host, signal) => followOutput(stream('Jobs/WatchJob', { id }, signal), news => news.output?.lines.lines ?? [], host, signal),
  line: showLine,
};

const followInstance = (source, host, signal) =>
  followOutput(stream('Logs/ReadLogs', { instance: source, tail: FIRST_LINES, follow: true }, signal), message => message.lines, host, signal);

const followParts = (parts, id, host, signal) => (parts.length === 0 ? followInstance(id, host, signal) : followOneOf('Part', parts, part => `${id}/${part}`, host, signal));

// Follows one choice at a time, because a browser allows only a few connections to one host.
function followOneOf(label, choices, sourceOf, host, signal) {
  const box = h('section', {});
  let end;
  const show = choice => {
    end?.abort();
    end = new AbortController();
    box.replaceChildren();
    return followInstance(sourceOf(choice), box, AbortSignal.any([signal, end.signal]));
  };
  host.append(h('label', {}, `${label} `, h('select', { onchange: event => show(event.target.value) }, choices.map(choice => h('option', {}, choice)))), box);
  return show(choices[0]);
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
      followOneOf('Service', sources, source => source, box, AbortSignal.any([signal, end.signal]));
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
    h('h3', {}, count(all.length, 'instance')),
    h('ul', {}, shown.map(instance => h('li', {}, h('a', { href: linkTo(`instance:${instance.id}`) },
      mark(instanceKind(instance)), h('b', {}, instance.id), h('span', {}, `${instance.isDown ? '' : instanceWord(instance)} ${instance.role ?? ''}`.trim()), h('span', { 'data-why': instance.id }), h('span', { 'data-used-by': instance.id }), h('span', {}, end(instance)))))),
    all.length > shown.length ? h('p', { class: 'note' }, `${count(all.length - shown.length, 'more', 'more')}: search for them among the nodes.`) : '',
  ].filter(Boolean);
}

const table = rows => h('table', {}, rows.map(cells => h('tr', {}, cells.map(cell => h('td', {}, cell)))));

// The list has only the beginning of a long value.
function valueOf({ scope, key, json, cut }) {
  const box = h('pre', {}, ...linesOf(json));
  if (cut) {
    get('Vars/GetVar', { scope, key, ...STALE }).then(reply => box.replaceChildren(...linesOf(reply.var.json)), failure => box.append(h('div', {}, failure.message)));
  }

  return box;
}

// Formats JSON over several lines, and escapes each line separately.
const linesOf = json => readable(json, 2).split('\n').map(one => h('div', {}, one));
