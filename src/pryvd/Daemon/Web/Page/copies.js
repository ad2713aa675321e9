// The copies of a component's data, on the nodes and in backups.

import { actions } from './actions.js';
import { get } from './api.js';
import { bytes } from './chart.js';
import { clock, count, h } from './dom.js';
import { word } from './states.js';

const MAX_COPIES = 200;

const REASONS = { none: '', replaced: 'replaced by a restore or by an operator' };

// The list is read each time it is opened, because reading the backup repository takes a few seconds.
export function copyList(component, signal, cluster) {
  const box = h('div', {});
  const load = async () => {
    box.replaceChildren(note('Loading'));
    try {
      box.replaceChildren(...draw(await get('DataCopies/ListCopies', { component, measure: true, withBackups: true }, signal), cluster));
    } catch (failure) {
      box.replaceChildren(note(failure.message));
    }
  };
  return h('details', { class: 'copies', ontoggle: event => event.target.open && load() }, h('summary', {}, 'Copies and backups'), box);
}

function draw({ copies, unlisted, backupError }, cluster) {
  const silent = unlisted.filter(({ reason }) => reason !== 'removed').map(({ node }) => node);
  return [
    copies.length > 0 ? h('table', {}, copies.slice(0, MAX_COPIES).map(copy => drawCopy(copy, cluster))) : note('This component has no data.'),
    copies.length > MAX_COPIES && note(`${count(copies.length - MAX_COPIES, 'older copy', 'older copies')}: 'pryvd data list' shows all.`),
    silent.length > 0 && note(`The copies on ${silent.join(', ')} could not be listed.`),
    backupError && note(`The backups could not be listed: ${backupError}`),
  ].filter(Boolean);
}

function drawCopy(copy, cluster) {
  const kind = `${copy.deletion === 'live' ? 'live data' : word(copy.role)}${copy.node ? ` on ${copy.node}` : ''}`;
  const details = [kind, REASONS[copy.reason] ?? word(copy.reason), copy.damaged && 'damaged', copy.bytes && bytes(Number(copy.bytes)), !copy.complete && 'incomplete', copy.inconsistent && 'inconsistent'];
  const cells = [Number(copy.timeMs) ? clock(copy.timeMs) : '', copy.instance, details.filter(Boolean).join(', '), actions('copy', copy, cluster)];
  return h('tr', {}, cells.map(cell => h('td', {}, cell)));
}

const note = text => h('p', { class: 'note' }, text);
