// The page's copy of the cluster state. It is loaded once and then updated from events.

import { ApiError, get, stream } from './api.js';
import { PolledQuery } from './polling.js';
import { readCurrent } from './figures.js';
import { findLines } from './logs.js';
import { hasProblem } from './states.js';

const STALE = { 'mode.stale': true };
const STATUS_INTERVAL = 2000;
const ANSWER_TIMEOUT = 5000;
const PROJECT_INTERVAL = 2000;
const PAGE_SIZE = 200;
const MAX_USERS = 10000;
const FEWEST_FOR_ALL = 20;
const HIDDEN_TAB_TIMEOUT = 30000;
const MEASURED_EVERY = 10000;
const RARELY = 60000;

// The number of characters of a value that a row shows.
const MAX_VALUE_LENGTH = 300;

const NODES = 'nodes';
const JOBS = 'jobs';

export class Cluster {
  status = null;
  nodes = new Map();
  // Machines that discovery has found and that have not joined yet.
  machines = [];
  components = new Map();
  instancesOf = new Map();
  jobs = [];
  // The variables and the events that match the search, and whether there are more.
  vars;
  events;
  // How many changes of each were announced.
  revisions = { vars: 0, events: 0 };
  // The user count of each instance, and the users that match the search prefix. There may be millions.
  users;
  // Host names with their instances, and the requests of the last minute.
  traffic;
  // Lines of the log collectors.
  logs;
  // Why instances wait for a node, by their ids.
  reasons;
  // The current resource usage of nodes and instances, by subject.
  present;
  // The open component with the states of its services, how well its data is protected, and its last drill.
  project;
  // What the leader does next for the open instance.
  explanation;
  // The daemon's answer about an open object that the page does not have.
  lookup;
  // The times of the open component's snapshots that can be restored.
  history;
  // The reports of all failovers, newest first.
  failovers;
  // Why the node does not answer; null while it does.
  failure = null;
  // The time of the node's last response.
  heard = 0;
  isLoaded = false;
  // Whether the user may make changes.
  mayChange = false;

  #changed;
  #recordedNodes = [];
  #dirty = new Set();
  #refreshing = false;
  #position = '';
  #watch = null;

  constructor(changed) {
    this.#changed = changed;
    [this.users, this.traffic, this.logs] = [findUsers, readTraffic, findLines].map(ask => new PolledQuery(ask, changed));
    this.reasons = new PolledQuery(explain, changed, MEASURED_EVERY);
    [this.vars, this.events] = [findVars, findEvents].map(ask => new PolledQuery(ask, changed, RARELY));
    [this.explanation, this.lookup] = [explain, lookUp].map(ask => new PolledQuery(ask, changed));
    // This answer is slow while a node is off, which is when it changes.
    this.project = new PolledQuery(readProject, changed, PROJECT_INTERVAL, 0);
    this.history = new PolledQuery(readHistory, changed, RARELY);
    this.failovers = new PolledQuery(readFailovers, changed);
    this.present = new PolledQuery(readCurrent, changed, MEASURED_EVERY);
  }

  start() {
    this.#keepStatus();
    this.#keepWatching();
    let hiding;
    document.addEventListener('visibilitychange', () => {
      // A browser allows only a few connections to one host, shared by all its tabs.
      clearTimeout(hiding);
      if (document.hidden) {
        hiding = setTimeout(() => this.#watch?.abort(), HIDDEN_TAB_TIMEOUT);
      }
    });
  }

  // Without a leader there are no events, but the summaries change with the age of the state.
  #reloadUnsettled(hasQuorum) {
    if (this.isLoaded) {
      this.#markProjects(project => !hasQuorum || isUnsettled(project));
      this.#refreshSoon();
    }
  }

  #markProjects(includes) {
    [...this.components.values()].filter(includes).forEach(project => this.#dirty.add(`component/${project.name}`));
  }

  async #keepStatus() {
    for (;;) {
      if (!document.hidden) {
        try {
          const hadQuorum = this.status?.quorum ?? true;
          this.status = await get('Cluster/GetStatus', {}, AbortSignal.timeout(ANSWER_TIMEOUT));
          this.#updateNodes();
          this.#reloadUnsettled(hadQuorum && this.status.quorum);
          this.#answered();
        } catch (failure) {
          this.#failed(failure);
        }
      }

      await pause(STATUS_INTERVAL);
    }
  }

  async #keepWatching() {
    for (;;) {
      await shown();
      this.#watch = new AbortController();
      try {
        await this.#load();
        await this.#follow();
      } catch (failure) {
        if (!this.#watch.signal.aborted) {
          this.#failed(failure);
        }
      }

      await pause(1000);
    }
  }

  // The event position is read first, so the watch delivers every change that the lists miss.
  async #load() {
    this.mayChange = (await get('')).mayChange;
    this.#position = (await get('Events/ListEvents', { limit: 1, ...STALE })).events[0]?.position ?? '';
    this.#dirty = new Set([NODES, JOBS]);
    this.revisions.vars++;
    this.revisions.events++;
    await this.#loadComponents();
    await this.#refresh();
    this.isLoaded = true;
    this.#answered();
  }

  async #follow() {
    for await (const events of stream('Events/WatchEvents', { since: this.#position }, this.#watch.signal)) {
      this.revisions.events += events.length;
      events.forEach(event => this.#note(event.subject));
      this.#answered();
      this.#refreshSoon();
    }
  }

  #note(subject) {
    const [kind, name] = subject.split('/');
    if (kind === 'node' || kind === 'source') {
      this.#dirty.add(NODES);
      // The states of its instances and standbys depend on whether the node is reachable.
      this.#markProjects(project => project.instances.some(instance => [instance.node, instance.standby?.node].includes(name)));
    } else if (kind === 'instance' || kind === 'component') {
      this.#dirty.add(`component/${name}`);
      // Whether a node is drained depends on the instances that it still has.
      if ([...this.nodes.values()].some(node => node.state === 'draining')) {
        this.#dirty.add(NODES);
      }
    } else if (kind === 'job') {
      this.#dirty.add(JOBS);
      this.#markProjects(isUnsettled);
    } else if (kind === 'var') {
      this.revisions.vars++;
    }
  }

  // The delay keeps the page mostly idle, however fast events arrive.
  async #refreshSoon() {
    if (this.#refreshing) {
      return;
    }

    this.#refreshing = true;
    try {
      while (this.#dirty.size > 0) {
        const start = performance.now();
        await this.#refresh();
        this.#answered();
        await pause(Math.max(250, 4 * (performance.now() - start)));
      }
    } catch (failure) {
      this.#watch.abort();
      this.#failed(failure);
    } finally {
      this.#refreshing = false;
    }
  }

  async #refresh() {
    const dirty = this.#dirty;
    this.#dirty = new Set();
    if (dirty.delete(NODES)) {
      const { nodes, machines } = await get('Nodes/ListNodes', STALE);
      this.#recordedNodes = nodes;
      this.#updateNodes();
      this.machines = machines.filter(machine => !machine.joined);
    }

    if (dirty.delete(JOBS)) {
      this.jobs = (await get('Jobs/ListJobs', STALE)).jobs;
    }

    if (dirty.size >= FEWEST_FOR_ALL) {
      await this.#loadComponents();
    } else {
      await Promise.all([...dirty].map(subject => this.#loadComponent(subject.split('/')[1])));
    }

    this.#sortInstances();
  }

  // Only a leader records that a node is gone. Without one, the node that serves this page knows only about the voters that it calls.
  #updateNodes() {
    const { quorum = true, members = [], node: self } = this.status ?? {};
    const current = node => {
      if (quorum || node.name === self || ['dead', 'decommissioned'].includes(node.state)) {
        return node;
      }

      const member = members.find(({ name }) => name === node.name);
      return { ...node, drained: false, state: member?.problem ? 'unreachable' : 'unknown' };
    };
    this.nodes = new Map(this.#recordedNodes.map(node => [node.name, current(node)]));
  }

  async #loadComponents() {
    const components = new Map();
    let pageToken = '';
    do {
      const reply = await get('Components/ListComponents', { pageSize: 1000, pageToken, ...STALE });
      reply.components.forEach(component => components.set(component.name, component));
      pageToken = reply.nextPageToken;
    } while (pageToken);
    this.components = components;
  }

  async #loadComponent(name) {
    try {
      const { component } = await get('Components/GetComponent', { name, ...STALE });
      const { owner } = JSON.parse(component.specJson);
      // A generated member, such as shop.db, is shown within its project.
      owner ? await this.#loadComponent(owner) : this.components.set(name, component);
    } catch (failure) {
      if (failure.code !== 'NOT_FOUND') {
        throw failure;
      }

      this.components.delete(name);
      const project = [...this.components.values()].find(component => component.instances.some(instance => componentOf(instance) === name));
      project && await this.#loadComponent(project.name);
    }
  }

  #sortInstances() {
    this.instancesOf = new Map();
    for (const component of this.components.values()) {
      for (const instance of component.instances) {
        const there = this.instancesOf.get(instance.node);
        there ? there.push(instance) : this.instancesOf.set(instance.node, [instance]);
      }
    }
  }

  #answered() {
    this.failure = null;
    this.heard = Date.now();
    this.#changed();
  }

  #failed(failure) {
    // An API error also counts as a response, for example from a node that is in no cluster yet.
    this.failure = failure instanceof ApiError ? null : failure;
    this.#changed();
  }
}

export const componentOf = instance => instance.id.slice(0, instance.id.lastIndexOf('/'));

// Returns the project that runs an instance, also if a generated member such as shop.db has it.
export const projectOf = (cluster, instance) =>
  cluster.components.get(componentOf(instance)) ?? [...cluster.components.values()].find(component => component.instances.some(({ id }) => id === instance.id));

// The notice of an update can end without an event.
const isUnsettled = project => hasProblem(project) || project.summary.level === 'busy' || Boolean(project.update);

// Returns the ids of the instances whose standby is on a node.
export const standbysOn = (cluster, name) =>
  [...cluster.components.values()].flatMap(({ instances }) => instances).filter(({ standby }) => standby?.node === name).map(({ id }) => id);

async function explain(ids, signal) {
  const replies = await Promise.all(ids.map(instance => get('Components/ExplainInstance', { instance }, signal)));
  return new Map(replies.map(({ next }, index) => [ids[index], next.join(' ')]));
}

// Only the leader knows the age of a standby, so the read is stale only if no leader answers.
async function readProject({ name, isStale }, signal) {
  const read = stale => get('Components/GetComponent', { name, parts: true, 'mode.stale': stale }, AbortSignal.any([signal, AbortSignal.timeout(ANSWER_TIMEOUT)]));
  const { component, lastDrill } = await read(isStale).catch(failure => (isStale || failure.code === 'NOT_FOUND' ? Promise.reject(failure) : read(true)));
  return { ...component, lastDrill, receivedMs: Date.now() };
}

// The daemon searches a limited number of events for each page, so a page may be empty.
async function findEvents({ text, pages }, signal) {
  const items = [];
  let before = '';
  do {
    const reply = await get('Events/ListEvents', { text, before, limit: PAGE_SIZE, describe: true, ...STALE }, signal);
    items.push(...reply.events.reverse());
    before = reply.nextBefore;
  } while (before && items.length < pages * PAGE_SIZE);
  return { items, hasMore: Boolean(before) };
}

async function findVars({ text, pages }, signal) {
  const items = [];
  let pageToken = '';
  do {
    const reply = await get('Vars/ListVars', { text, pageToken, pageSize: PAGE_SIZE, mostCharacters: MAX_VALUE_LENGTH, ...STALE }, signal);
    items.push(...reply.vars);
    pageToken = reply.nextPageToken;
  } while (pageToken && items.length < pages * PAGE_SIZE);
  return { items, hasMore: Boolean(pageToken) };
}

const LOOKUPS = {
  node: async (node, mode) => (await get('Nodes/GetNode', { node, ...mode })).node,
  component: async (name, mode) => (await get('Components/GetComponent', { name, ...mode })).component,
  async instance(id, mode) {
    const [name, number] = id.split('/');
    return (await LOOKUPS.component(name, mode)).instances.find(instance => instance.id === `${name}/${number}`);
  },
  job: async (id, mode) => (await get('Jobs/GetJob', { id, ...mode })).job,
  async var(name, mode) {
    const colon = name.indexOf(':');
    const [scope, key] = [name.slice(0, colon), name.slice(colon + 1)];
    return (await get('Vars/GetVar', { scope, key, ...mode })).var;
  },
  async event(position, mode) {
    const before = position.replace(/\d+$/, number => Number(number) + 1);
    return (await get('Events/ListEvents', { before, limit: 1, describe: true, ...mode })).events.find(event => event.position === position);
  },
};

export const canLookUp = kind => kind in LOOKUPS;

// With a leader, the answer includes an object that was created a moment ago through another node.
async function lookUp({ kind, id, isStale }) {
  try {
    return { kind, id, found: await LOOKUPS[kind](id, { 'mode.stale': isStale }) };
  } catch (failure) {
    if (['NOT_FOUND', 'INVALID_ARGUMENT'].includes(failure.code)) {
      return { kind, id };
    }

    throw failure;
  }
}

async function readHistory(name, signal) {
  const { copies } = await get('DataCopies/ListCopies', { component: name }, signal);
  return { name, times: copies.filter(copy => copy.role === 'history').map(copy => Number(copy.timeMs)) };
}

async function readFailovers(_, signal) {
  const { ended } = await get('Cluster/GetStatus', { allAlerts: true }, signal);
  return ended.filter(alert => alert.code === 'failed_over');
}

async function findUsers({ text: prefix, pages }, signal) {
  const { counts } = await get('Users/ListUsers', { pageSize: 1 }, signal);
  const components = prefix ? new Set(counts.map(({ instance }) => componentOf({ id: instance }))) : [];
  const pageSize = Math.min(MAX_USERS, pages * PAGE_SIZE);
  const replies = await Promise.all([...components].map(component => get('Users/ListUsers', { component, prefix, pageSize }, signal)));
  return { counts, found: replies.flatMap(reply => reply.users), hasMore: pageSize < MAX_USERS && replies.some(reply => reply.nextPageToken) };
}

async function readTraffic(_, signal) {
  const [{ routes }, { traffic, missing }] = await Promise.all([get('Routes/ListRoutes', {}, signal), get('Routes/GetTraffic', {}, signal)]);
  return { routes: routes.map(route => route.withRules ?? route), traffic, missing };
}

const pause = ms => new Promise(done => setTimeout(done, ms));

const shown = () => new Promise(done => {
  const look = () => {
    if (!document.hidden) {
      document.removeEventListener('visibilitychange', look);
      done();
    }
  };
  document.addEventListener('visibilitychange', look);
  look();
});
