// The copies of a component's data, on the nodes and in backups.

import { actions } from './actions.js';
import { get } from './api.js';
import { bytes } from './chart.js';
import { clock, count, h } from './dom.js';
import { isOver, word } from './states.js';

const MAX_COPIES = 200;
const CHECK_INTERVAL = 1000;

const REASONS = { none: '', replaced: 'replaced by a restore or by an operator' };

// Reading the backup repository takes a few seconds. So the list is read only when it is opened, and after a change of its project.
export function copyList(component, signal, cluster) {
  const box = h('div', {});
  const section = h('details', { class: 'copies', ontoggle: () => box.replaceChildren(note('Loading')) }, h('summary', {}, 'Copies and backups'), box);
  let [shown, isLoading] = [null, false];
  const refresh = async () => {
    const current = section.open ? revisionOf(cluster, component) : null;
    if (isLoading || current === shown) {
      return;
    }

    [shown, isLoading] = [current, true];
    try {
      section.open && box.replaceChildren(...draw(await get('DataCopies/ListCopies', { component, measure: true, withBackups: true }, signal), cluster));
    } catch (failure) {
      box.replaceChildren(note(failure.message));
    } finally {
      isLoading = false;
    }
  };
  section.addEventListener('toggle', () => {
    shown = null;
    refresh();
  });
  const timer = setInterval(refresh, CHECK_INTERVAL);
  signal.addEventListener('abort', () => clearInterval(timer));
  return section;
}

// Copies change with the nodes of a project, and with the jobs that work on it.
function revisionOf(cluster, component) {
  const instances = cluster.components.get(component)?.instances ?? [];
  const jobs = cluster.jobs.filter(job => isOver(job) && instances.some(({ id }) => job.subjects.includes(`instance/${id}`)));
  return JSON.stringify([instances.map(({ node, standby }) => [node, standby?.node]), jobs[0]?.id]);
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
