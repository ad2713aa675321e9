// How the cluster's alerts and the safety of a component's data are shown.

import { clock, count, duration, h, mark, since } from './dom.js';

const KINDS = { critical: 'bad', warning: 'unknown', info: 'idle' };

export const alertKind = alert => KINDS[alert.severity] ?? 'unknown';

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

export const drawAlert = (alert, kind = alertKind(alert)) => h('div', { class: `alert ${kind}` }, h('p', {}, mark(kind, alert.severity), alert.text), detailsOf(alert).map(text => h('p', { class: 'note' }, text)));

// Describes an instance on a dead node: since when it is down, and what happens next.
export function downtimeOf(cluster, instance) {
  const alerts = alertsOn(cluster, 'node', instance.node).filter(alert => alert.code.startsWith('node_dead'));
  const own = alerts.find(alert => alert.instances.includes(instance.id));
  const start = Number(alerts[0]?.sinceMs) ? `down since ${clock(alerts[0].sinceMs)}` : 'down';
  const failoverMs = Number(own?.failoverMs ?? 0);
  if (failoverMs) {
    const seconds = Math.ceil((failoverMs - Date.now()) / 1000);
    const left = seconds < 120 ? `${seconds} s` : duration(seconds * 1000);
    return `${start}, ${seconds > 0 ? `fails over in ${left}` : 'failover is due'}`;
  }

  return `${start}, because ${instance.node} is dead`;
}

// Returns the facts that tell whether a component's data is safe, by their labels.
export function safetyOf({ copy, copyMs, inSync, standbyMs, backupMs, testedMs, notBackedUp = [], risks = [] }, snapshots, { isDown, hasFollower }) {
  const ago = (ms, none) => (Number(ms) ? `${since(ms)} ago, at ${clock(ms)}` : none);
  const atRisk = isDown ? `The writes after ${clock(copyMs)} would be lost.` : `The writes of the last ${since(copyMs)} would be lost.`;
  const [kind, loss] = {
    none: ['bad', hasFollower ? 'No follower is in sync at the moment, and there is no backup.' : 'All its data would be lost: there is no copy on another machine.'],
    unknown: ['unknown', 'Only the leader knows the age of the standby.'],
    replica: ['good', risks.length > 0 ? 'A replica has all writes that have reached it.' : 'A replica takes over, with all writes that have reached it.'],
    standby: [isDown ? 'unknown' : 'good', inSync ? 'The standby has every flushed write.' : atRisk],
    backup: [Number(standbyMs) && !isDown ? 'good' : 'unknown', atRisk],
  }[copy];
  return {
    'If its machine is lost': h('span', {}, mark(kind === 'good' && risks.length > 0 ? 'unknown' : kind), loss),
    'At risk': risks.length > 0 ? h('span', {}, mark('unknown'), risks.join('; ')) : undefined,
    Standby: inSync ? 'in sync' : ago(standbyMs, copy === 'unknown' ? 'unknown' : 'none'),
    'Last backup': ago(backupMs, 'none'),
    'Not backed up': notBackedUp.length > 0 ? h('span', {}, mark('bad'), notBackedUp.join(', ')) : undefined,
    'Last tested restore': ago(testedMs, 'never'),
    History: snapshots && (snapshots.length === 0 ? 'none' : `${count(snapshots.length, 'snapshot')}, back to ${clock(Math.min(...snapshots))}`),
  };
}
