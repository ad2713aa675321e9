// Streams the output of an instance or a job.

import { clock, h, line } from './dom.js';

const RETAINED_LINES = 2000;

// A process's last lines may arrive after it has exited.
const SLACK = 2000;

const RETRY_INTERVAL = 2000;

// open() returns the messages of a stream, linesOf(message) are the lines of one. A stream that fails is opened again.
export async function followOutput(open, linesOf, host, signal) {
  const box = h('div', { class: 'lines', tabindex: '0', role: 'log', 'aria-label': 'Output' });
  const state = h('span', { class: 'note' }, 'no lines yet');
  host.append(h('section', { class: 'output' }, h('h3', {}, 'Output ', state), box));
  const toEnd = keepAtEnd(box);
  while (!signal.aborted) {
    // A new stream begins with lines that are already shown.
    const shown = new Set([...box.children].map(({ dataset, lastChild }) => `${dataset.ms} ${lastChild.textContent}`));
    try {
      for await (const some of open()) {
        add(box, some.flatMap(linesOf).filter(one => shown.size === 0 || !shown.has(`${one.timeMs} ${line(textOf(one))}`)));
        toEnd();
        state.textContent = box.firstChild ? '' : 'no lines yet';
      }

      state.textContent = 'has ended';
      return;
    } catch (failure) {
      state.textContent = line(`is interrupted: ${failure.message}`);
      await new Promise(done => setTimeout(done, RETRY_INTERVAL));
    }
  }
}

// Keeps the newest line in view unless the user has scrolled up.
function keepAtEnd(box) {
  let isRead = false;
  const toEnd = () => isRead || box.scrollTo(0, box.scrollHeight);
  box.addEventListener('scroll', () => (isRead = box.scrollHeight - box.scrollTop - box.clientHeight > 40));
  new ResizeObserver(toEnd).observe(box);
  return toEnd;
}

function add(box, lines) {
  box.append(...lines.slice(-RETAINED_LINES).map(one => drawLine(one)));
  while (box.children.length > RETAINED_LINES) {
    box.firstChild.remove();
  }
}

export function drawLine(one, isChosen = false) {
  const text = h('span', {});
  text.textContent = line(textOf(one));
  return h('div', { class: one.stream, 'aria-current': isChosen && 'true', 'data-ms': one.timeMs }, h('time', {}, Number(one.timeMs) ? clock(one.timeMs) : ''), text);
}

// Highlights the lines of a time range and scrolls to its end.
export function showLines(host, fromMs, toMs) {
  const lines = [...host.querySelectorAll('.lines > div')];
  lines.forEach(one => one.removeAttribute('aria-current'));
  const chosen = lines.filter(({ dataset }) => Number(dataset.ms) >= fromMs && Number(dataset.ms) <= toMs + SLACK);
  chosen.forEach(one => one.setAttribute('aria-current', 'true'));
  chosen.at(-1)?.scrollIntoView({ block: 'center' });
  const note = host.querySelector('.output h3 .note');
  if (note) {
    note.textContent = chosen.length > 0 ? '' : 'the recent output has no lines of that run';
  }
}

// Returns the text of a line. For a daemon's log entry, which has a category, it returns the message.
export function textOf({ text, category }) {
  const written = new TextDecoder().decode(Uint8Array.from(atob(text), c => c.charCodeAt(0)));
  try {
    return category ? JSON.parse(written).message ?? written : written;
  } catch {
    return written; // The entry was truncated.
  }
}
