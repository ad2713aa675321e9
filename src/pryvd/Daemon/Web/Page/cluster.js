// The page's copy of the cluster state. It is loaded once and then updated from events.

import { ApiError, get, stream } from './api.js';
import { PolledQuery } from './polling.js';
import { readCurrent } from './figures.js';
import { findLines } from './logs.js';

const STALE = { 'mode.stale': true };
const RETAINED_EVENTS = 1000;
const STATUS_INTERVAL = 2000;
const FEWEST_FOR_ALL = 20;
const HIDDEN_TAB_TIMEOUT = 30000;
const MAX_FOUND = 100;
const MEASURED_EVERY = 10000;
const HISTORY_INTERVAL = 60000;

// The number of characters of a value that a row shows.
const MAX_VALUE_LENGTH = 300;

const NODES = 'nodes';
const JOBS = 'jobs';
const VARS = 'vars';

export class Cluster {
  status = null;
  nodes = new Map();
  // Machines that discovery has found and that have not joined yet.
  machines = [];
  components = new Map();
  instancesOf = new Map();
  jobs = [];
  // Fetched only while their view is open.
  vars = { answer: [], isOpen: true };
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
  safety;
  // The times of the open component's snapshots that can be restored.
  history;
  // The reports of all failovers, newest first.
  failovers;
  events = [];
  // Why the node does not answer; null while it does.
  failure = null;
  // The time of the node's last response.
  heard = 0;
  isLoaded = false;
  // Whether the user may make changes.
  mayChange = false;

  #changed;
  #dirty = new Set();
  #refreshing = false;
  #varsChanged = true;
  #watch = null;

  constructor(changed) {
    this.#changed = changed;
    [this.users, this.traffic, this.logs] = [findUsers, readTraffic, findLines].map(ask => new PolledQuery(ask, changed));
    this.reasons = new PolledQuery(explain, changed, MEASURED_EVERY);
    this.safety = new PolledQuery(readSafety, changed);
    this.history = new PolledQuery(readHistory, changed, HISTORY_INTERVAL);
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

  seekVars() {
    if (this.isLoaded && this.#varsChanged) {
      this.#varsChanged = false;
      this.#dirty.add(VARS);
      this.#refreshSoon();
    }
  }

  async #keepStatus() {
    for (;;) {
      if (!document.hidden) {
        try {
          this.status = await get('Cluster/GetStatus');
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
    this.events = (await get('Events/ListEvents', { limit: 200, ...STALE })).events.reverse();
    this.#dirty = new Set([NODES, JOBS]);
    this.#varsChanged = true;
    await this.#loadComponents();
    await this.#refresh();
    this.isLoaded = true;
    this.#answered();
  }

  async #follow() {
    const since = this.events[0]?.position ?? '';
    for await (const events of stream('Events/WatchEvents', { since }, this.#watch.signal)) {
      this.events = [...events.reverse(), ...this.events].slice(0, RETAINED_EVENTS);
      events.forEach(event => this.#note(event.subject));
      this.#answered();
      this.#refreshSoon();
    }
  }

  #note(subject) {
    const [kind, name] = subject.split('/');
    if (kind === 'node' || kind === 'source') {
      this.#dirty.add(NODES);
      // The state of its instances depends on whether the node is reachable.
      this.instancesOf.get(name)?.forEach(instance => this.#dirty.add(`component/${componentOf(instance)}`));
    } else if (kind === 'instance' || kind === 'component') {
      this.#dirty.add(`component/${name}`);
      // Whether a node is drained depends on the instances that it still has.
      if ([...this.nodes.values()].some(node => node.state === 'draining')) {
        this.#dirty.add(NODES);
      }
    } else if (kind === 'job') {
      this.#dirty.add(JOBS);
    } else if (kind === 'var') {
      this.#varsChanged = true;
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
      this.nodes = new Map(nodes.map(node => [node.name, node]));
      this.machines = machines.filter(machine => !machine.joined);
    }

    if (dirty.delete(JOBS)) {
      this.jobs = (await get('Jobs/ListJobs', STALE)).jobs;
    }

    if (dirty.delete(VARS)) {
      this.vars = { answer: await pages('Vars/ListVars', 'vars', { pageSize: 2000, mostCharacters: MAX_VALUE_LENGTH }), isOpen: false };
    }

    if (dirty.size >= FEWEST_FOR_ALL) {
      await this.#loadComponents();
    } else {
      await Promise.all([...dirty].map(subject => this.#loadComponent(subject.split('/')[1])));
    }

    this.#sortInstances();
  }

  async #loadComponents() {
    this.components = new Map((await pages('Components/ListComponents', 'components', { pageSize: 1000 })).map(component => [component.name, component]));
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
        instance.isDown = instance.state === 'unknown' && instance.wanted && this.nodes.get(instance.node)?.state === 'dead';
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

async function explain(ids, signal) {
  const replies = await Promise.all(ids.map(instance => get('Components/ExplainInstance', { instance }, signal)));
  return new Map(replies.map(({ next }, index) => [ids[index], next.join(' ')]));
}

// Only the leader knows the age of a standby, so the read is stale only if there is no leader.
async function readSafety({ name, isStale }, signal) {
  const { component, lastDrill } = await get('Components/GetComponent', { name, parts: true, 'mode.stale': isStale }, signal);
  return { ...component, lastDrill };
}

async function readHistory(name, signal) {
  const { copies } = await get('DataCopies/ListCopies', { component: name }, signal);
  return { name, times: copies.filter(copy => copy.role === 'history').map(copy => Number(copy.timeMs)) };
}

async function readFailovers(_, signal) {
  const { ended } = await get('Cluster/GetStatus', { allAlerts: true }, signal);
  return ended.filter(alert => alert.code === 'failed_over');
}

async function findUsers(prefix, signal) {
  const { counts } = await get('Users/ListUsers', { pageSize: 1 }, signal);
  const components = prefix ? new Set(counts.map(({ instance }) => componentOf({ id: instance }))) : [];
  const replies = await Promise.all([...components].map(component => get('Users/ListUsers', { component, prefix, pageSize: MAX_FOUND }, signal)));
  return { counts, found: replies.flatMap(reply => reply.users) };
}

async function readTraffic(_, signal) {
  const [{ routes }, { traffic, missing }] = await Promise.all([get('Routes/ListRoutes', {}, signal), get('Routes/GetTraffic', {}, signal)]);
  return { routes, traffic, missing };
}

async function pages(method, field, query) {
  const all = [];
  for (let pageToken = ''; ;) {
    const reply = await get(method, { ...query, ...STALE, pageToken });
    all.push(...reply[field]);
    pageToken = reply.nextPageToken;
    if (!pageToken) {
      return all;
    }
  }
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
