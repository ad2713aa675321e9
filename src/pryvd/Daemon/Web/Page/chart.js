// Small time-series charts that show the value under the pointer and mark events.

import { clock, h, svg } from './dom.js';

const HEIGHT = 100;

// The top of the scale lies above the highest value by this factor.
const HEADROOM = 1.4;

const UNITS = ['B', 'KB', 'MB', 'GB', 'TB', 'PB'];

export const bytes = value => {
  const unit = Math.min(UNITS.length - 1, Math.max(0, Math.floor(Math.log10(Math.max(1, value)) / 3)));
  return `${short(value / 1000 ** unit)} ${UNITS[unit]}`;
};

export const short = value => value.toLocaleString('en', { maximumFractionDigits: value >= 10 || value === 0 ? 0 : value >= 1 ? 1 : 2 });

export const share = (value, most) => `${Math.round(value / most * 100)} %`;

// values: newest last, negative where unknown. most: the top of the scale, or 0 to derive it from the values. marks: { timeMs, text }.
export function chart({ title, values, most, text, endMs, stepMs, marks }) {
  const known = values.filter(value => value >= 0);
  if (known.length === 0) {
    return '';
  }

  const top = most || Math.max(...known) * HEADROOM || 1;
  const last = values.length - 1;
  const timeOf = index => endMs - (last - index) * stepMs;
  const shown = marks.map(mark => ({ ...mark, index: last - (endMs - mark.timeMs) / stepMs })).filter(mark => mark.index >= 0 && mark.index <= last + 1);
  const now = values[last] >= 0 ? text(values[last]) : '';
  const value = h('output', {}, now);
  const pointer = svg('line', { class: 'pointer', y1: 0, y2: HEIGHT, visibility: 'hidden' });
  const picture = svg('svg', {
    viewBox: `0 0 ${last} ${HEIGHT}`, preserveAspectRatio: 'none', role: 'img',
    'aria-label': `${title}${now && ` now ${now}`}, from ${text(Math.min(...known))} to ${text(Math.max(...known))} since ${clock(timeOf(0))}${shown.map(mark => `; ${clock(mark.timeMs)} ${mark.text}`).join('')}`,
  }, ...pathsOf(values, top), ...shown.map(mark => svg('line', { class: 'event', x1: mark.index, x2: mark.index, y1: 0, y2: HEIGHT })), pointer);
  const point = event => {
    const box = picture.getBoundingClientRect();
    const index = Math.min(last, Math.max(0, Math.round((event.clientX - box.left) / box.width * last)));
    const near = shown.filter(mark => Math.abs(mark.index - index) <= last / 80).map(mark => mark.text);
    ['x1', 'x2'].forEach(name => pointer.setAttribute(name, index));
    pointer.setAttribute('visibility', 'visible');
    value.textContent = [clock(timeOf(index)), values[index] >= 0 ? text(values[index]) : near.length > 0 ? '' : 'not measured', ...new Set(near)].filter(Boolean).join(' · ');
  };
  picture.addEventListener('pointermove', point);
  picture.addEventListener('pointerdown', point);
  picture.addEventListener('pointerleave', () => {
    pointer.setAttribute('visibility', 'hidden');
    value.textContent = now;
  });
  return h('figure', {}, h('figcaption', {}, h('b', {}, title), value), picture, h('small', { 'aria-hidden': 'true' }, text(top)));
}

// Returns a line and a filled area for each run of values without a gap.
function pathsOf(values, top) {
  const stretches = [];
  values.forEach((value, index) => {
    if (value >= 0) {
      const point = `${index},${(HEIGHT - Math.min(1, value / top) * (HEIGHT - 2) - 1).toFixed(1)}`;
      values[index - 1] >= 0 ? stretches.at(-1).push(point) : stretches.push([point]);
    }
  });
  return stretches.flatMap(points => {
    const [from, to] = [points[0], points.at(-1)].map(point => point.split(',')[0]);
    return [
      svg('path', { class: 'ground', d: `M${from},${HEIGHT} L${points.join(' ')} L${to},${HEIGHT}Z` }),
      svg('path', { class: 'curve', d: `M${points.join(' ')}${points.length === 1 ? ' h0.5' : ''}` }),
    ];
  });
}
