// Resource usage of nodes and instances: current values in lists, and charts of the last hour and day.

import { get } from './api.js';
import { bytes, chart, share, short } from './chart.js';
import { h } from './dom.js';

const INTERVAL = 10_000;
const MAX_EVENTS = 500;
const STALE = { 'mode.stale': true };

const SPANS = { hour: 'Last hour', day: 'Last day' };

const cores = value => `${short(value)} ${value === 1 ? 'core' : 'cores'}`;
const speed = value => `${bytes(value)}/s`;
export const within = seconds => (seconds < 1 ? `${Math.round(seconds * 1000)} ms` : `${short(seconds)} s`);
const rate = value => `${short(value)}/s`;

const CHARTS = [
  { title: 'Processor', of: 'cpu', most: 'cpuMost', text: cores },
  { title: 'Memory', of: 'memory', most: 'memoryMost', text: bytes },
  { title: 'Disk', of: 'disk', most: 'diskMost', text: bytes, ofInstance: speed },
  { title: 'Network', of: 'network', text: speed },
  { title: 'Requests', of: 'requests', text: rate },
  { title: 'Errors', of: 'errors', text: rate },
  { title: 'Median response time', of: 'medianSeconds', text: within },
  { title: '95 % within', of: 'lateSeconds', text: within },
  { title: '99 % within', of: 'slowSeconds', text: within },
];

// Events that can explain a jump in a chart.
const MARKS = {
  'instance.placed': event => `placed on ${event.new.node_name ?? 'a node'}`, 'instance.moved': () => 'moved', 'instance.updated': event => `updated to v${event.new.spec_version}`,
  'instance.restart': () => 'restart requested', 'instance.stopped': () => 'stopped', 'instance.started': () => 'started', 'instance.promoted': () => 'became primary', 'instance.demoted': () => 'became follower', 'instance.outdated': () => 'older disk',
  'instance.status': event => ({ starting: 'starts', backoff: 'ended', crash_loop: 'crash loop', unhealthy: 'unhealthy' })[event.new.state],
  'node.state': event => event.new.state ?? event.new, 'node.changed': event => (event.old.version !== event.new.version ? `runs ${event.new.version}` : undefined),
};

// Returns the current values by subject.
export async function readCurrent(_, signal) {
  const { figures } = await get('Figures/GetFigures', {}, signal);
  return new Map(figures.map(one => [one.subject, one]));
}

const now = (figures, of) => (figures?.[of]?.[0] >= 0 ? figures[of][0] : undefined);

const written = (value, text) => (value === undefined ? '' : text(value));

// A busy CPU is normal, but nearly full memory or disks are about to cause a failure.
const levelled = (of, value, most) => ({ text: share(value, most), ...(of !== 'cpu' && value >= 0.9 * most ? { level: 'full', title: 'nearly full' } : of !== 'cpu' && value >= 0.75 * most ? { level: 'filling', title: 'filling up' } : {}) });

export const usageOfNode = figures => [
  ...['cpu', 'memory', 'disk'].map(of => written(now(figures, of), value => levelled(of, value, figures[`${of}Most`]))), written(now(figures, 'network'), speed)];

// Returns the total usage of these instances.
export function usageOfInstances(present, instances) {
  const sum = of => instances.map(instance => now(present?.get(`instance/${instance.id}`), of)).filter(value => value !== undefined).reduce((all, value) => (all ?? 0) + value, undefined);
  return [written(sum('cpu'), short), written(sum('memory'), bytes)];
}

// Shows the charts of one subject until the panel closes. A chart is not redrawn while the pointer is on it.
export async function showCharts(subject, host, signal) {
  const [charts, note] = [h('div', { class: 'charts' }), h('p', { class: 'note' })];
  const choice = h('select', { 'aria-label': 'Time' }, Object.entries(SPANS).map(([span, text]) => h('option', { value: span }, text)));
  const box = h('section', { class: 'figures', hidden: true }, h('h3', {}, 'Figures ', choice), charts, note);
  host.append(box);
  const draw = async () => {
    const span = choice.value;
    const [reply, { events }] = await Promise.all([get('Figures/GetFigures', { subject, span }, signal), get('Events/ListEvents', { subject, limit: MAX_EVENTS, ...STALE }, signal)]);
    if (span === choice.value) {
      const pictures = chartsOf(subject, reply, marksOf(subject, events));
      charts.replaceChildren(...pictures);
      const incomplete = reply.missing.length > 0 ? `${reply.missing.length} of the nodes did not answer, so these metrics may be incomplete.` : '';
      note.textContent = pictures.length > 0 ? incomplete : subject.startsWith('node/') && reply.missing.length > 0 ? 'The node is not responding, so its metrics are unavailable.' : 'No metrics yet.';
      box.hidden = false;
    }
  };
  choice.addEventListener('change', draw);
  while (!signal.aborted) {
    if (!document.hidden && !charts.matches(':hover')) {
      // The next refresh retries, and the panel is useful without charts.
      await draw().catch(() => undefined);
    }

    await new Promise(done => setTimeout(done, INTERVAL));
  }
}

const chartsOf = (subject, { figures: [figures], endMs, stepMs }, marks) => (figures ? CHARTS : []).map(({ title, of, most, text, ofInstance }) => chart({
  title, values: figures[of], most: figures[most] ?? 0, text: subject.startsWith('instance/') && ofInstance || text, endMs: Number(endMs), stepMs: Number(stepMs), marks,
})).filter(Boolean);

const marksOf = (subject, events) => events.filter(event => event.subject === subject && MARKS[event.kind])
  .map(event => ({ timeMs: Number(event.timeMs), text: MARKS[event.kind]({ old: parse(event.old), new: parse(event.new) }) })).filter(mark => mark.text);

const parse = json => (json ? JSON.parse(json) : {});
