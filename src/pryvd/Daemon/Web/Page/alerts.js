// How the cluster's alerts are shown.

import { clock, duration, h, mark } from './dom.js';

const KINDS = { critical: 'bad', warning: 'warning', info: 'idle' };

export const alertKind = alert => KINDS[alert.severity] ?? 'warning';

export const nameOf = alert => alert.subject.slice(alert.subject.indexOf('/') + 1);

export const idOf = alert => `${alert.code} ${alert.subject} ${alert.sinceMs}`;

export const hasEnded = (cluster, alert) => cluster.status.ended.includes(alert);

// Returns the active alerts about an object. Those of a component include those of its instances.
export function alertsOn(cluster, kind, name) {
  const isOwn = id => id === name || (kind === 'component' && (id.startsWith(`${name}/`) || cluster.components.get(name)?.instances.some(instance => instance.id === id)));
  const isOfInstance = alert => alert.instances.some(isOwn) || (alert.subject.startsWith('instance/') && isOwn(nameOf(alert)));
  return (cluster.status?.needs ?? []).filter(alert => alert.subject === `${kind}/${name}` || (['component', 'instance'].includes(kind) && isOfInstance(alert)));
}

// Returns the lines that follow an alert's text.
export const detailsOf = alert => [
  [alert.effect, Number(alert.sinceMs) ? `Since ${clock(alert.sinceMs)}.` : ''].filter(Boolean).join(' '),
  alert.command && `Next: ${alert.command}${alert.loss ? `, then pryvd alert acknowledge ${nameOf(alert)}` : ''}`,
].filter(Boolean);

export const periodOf = ({ sinceMs, endedMs }) => `${clock(sinceMs)}, ${Number(endedMs) ? `for ${duration(endedMs - sinceMs)}` : 'until a moment ago'}`;

export const drawAlert = alert => h('div', { class: `alert ${alertKind(alert)}` }, h('p', {}, mark(alertKind(alert), alert.severity), alert.text), detailsOf(alert).map(text => h('p', { class: 'note' }, text)));
