// Searches the logs that the collectors of this node's datacenter have.

import { stream } from './api.js';
import { h } from './dom.js';
import { drawLine, textOf } from './output.js';

const FIRST_LINES = 500;
const MAX_LINES = 10_000;
const MAX_IN_ROW = 400;
const CONTEXT_LINES = 50;
const CONTEXT_BEFORE = 3600_000;
const CONTEXT_AFTER = 1000;

const KINDS = {
  '': 'All lines', audit: 'audit: who did what', security: 'security: refused or revealed', operation: 'operation: warnings and errors', debug: 'debug: other lines of the daemons',
};

// The search filters. The search text itself comes from the page's search field.
class LogForm {
  #source = h('input', { type: 'search', list: 'sources', placeholder: 'Instance, component or node', 'aria-label': 'Instance, component or node', autocomplete: 'off', spellcheck: 'false' });
  #known = h('datalist', { id: 'sources' });
  #kind = h('select', { 'aria-label': 'Kind of lines' }, Object.entries(KINDS).map(([value, text]) => h('option', { value }, text)));
  #until = h('input', { type: 'datetime-local', step: '1', title: 'Only lines up to this time' });
  #more = h('button', { type: 'button', onclick: () => (this.#most = Math.min(MAX_LINES, 4 * this.#most)), title: 'Older lines, too' }, 'More');
  #most = FIRST_LINES;

  #element = h('form', { onsubmit: event => event.preventDefault(), oninput: () => (this.#most = FIRST_LINES) },
    this.#source, this.#known, this.#kind, h('label', {}, 'Until ', this.#until), this.#more);

  lookFor(source) {
    this.#element.reset();
    this.#source.value = source;
  }

  question(cluster, text) {
    const source = this.#source.value.trim();
    const isNode = cluster.nodes.has(source) && !cluster.components.has(source);
    return { ...(isNode ? { node: source } : { subject: source }), category: this.#kind.value, text, untilMs: Date.parse(this.#until.value) || 0, most: this.#most };
  }

  show(cluster) {
    const names = [...cluster.components.keys(), ...cluster.nodes.keys()];
    if (names.length !== this.#known.children.length) {
      this.#known.replaceChildren(...names.map(name => h('option', { value: name })));
    }

    this.#more.disabled = !cluster.logs.answer?.isCut || this.#most === MAX_LINES;
    return [this.#element, ...(cluster.logs.answer?.notices ?? []).map(notice => h('p', {}, notice))];
  }
}

export const logForm = new LogForm();

// The newest first.
export async function findLines(question, signal) {
  const found = { lines: [], notices: [], isCut: false };
  for await (const messages of stream('Logs/FindLogs', question, signal)) {
    for (const { lines, notices, isCut } of messages) {
      found.lines.push(...lines);
      found.notices.push(...notices);
      found.isCut ||= isCut;
    }
  }

  found.lines.reverse();
  return found;
}

export const logRows = cluster => (cluster.logs.answer?.lines ?? []).map(one => ({
  key: `line:${idOf(one)}`, time: one.timeMs, kind: one.stream, name: one.instance || one.node, state: one.instance ? one.node : one.category, line: textOf(one).slice(0, MAX_IN_ROW), end: '',
}));

const idOf = ({ timeMs, place, node, instance, category }) => [timeMs, place, node, instance || category].join(' ');

// Parses the id of a log line from its URL.
export function lineOf(id) {
  const [timeMs, , node, source] = id.split(' ');
  return source?.includes('/') ? { timeMs, node, instance: source } : { timeMs, node, category: source };
}

// Shows a line together with the lines that the same process wrote before and after it.
export async function showLine(id, host, signal) {
  const { timeMs, node, instance, category } = lineOf(id);
  const source = instance ? { subject: instance } : { node, category };
  const lines = (await findLines({ ...source, sinceMs: Number(timeMs) - CONTEXT_BEFORE, untilMs: Number(timeMs) + CONTEXT_AFTER }, signal)).lines.reverse();
  const at = lines.findIndex(one => idOf(one) === id);
  const around = lines.slice(Math.max(0, at - CONTEXT_LINES), Math.max(0, at) + CONTEXT_LINES);
  const box = h('div', { class: 'lines', tabindex: '0', 'aria-label': 'Lines around it' }, around.map(one => drawLine(one, idOf(one) === id)));
  host.append(h('section', { class: 'output' }, h('h3', {}, at < 0 ? 'The collectors no longer have this line' : 'Surrounding lines'), box));
  box.querySelector('[aria-current]')?.scrollIntoView({ block: 'center' });
}
