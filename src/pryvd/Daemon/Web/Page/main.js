// The page's entry point. The URL holds the open view and panel, so links and browser navigation work.

import { addressOf, parseAddress } from './address.js';
import { Cluster } from './cluster.js';
import { count, duration, h, mark, visible } from './dom.js';
import { List } from './list.js';
import { Panel } from './panel.js';
import { draw, drawHead, VIEWS } from './views.js';

const $ = id => document.getElementById(id);
const search = $('search');
const cluster = new Cluster(renderSoon);
const list = new List($('list'), draw, (row, part) => (row.key === MORE_ROW.key ? showMore() : go(part ?? row.open ?? row.key)));
const panel = new Panel($('panel'), cluster, key => addressOf(view, key));
const tabs = Object.entries(VIEWS).map(([name, { name: label }]) => [name, h('a', { href: `#${name}` }, label)]);
const START_VIEW = 'components';
const MORE_ROW = { key: 'more', open: 'more', title: 'Show more', text: '' };
const AGE_INTERVAL = 1000;
let view = START_VIEW;
let isWaiting = false;
// How many pages of a long list were asked for.
let pages = 1;

function go(key) {
  location.hash = addressOf(view, key);
}

function showMore() {
  pages++;
  render();
}

function follow() {
  const [name, open] = parseAddress(location.hash);
  const next = VIEWS[name] ? name : START_VIEW;
  if (next !== view) {
    search.value = '';
    [view, pages] = [next, 1];
    tabs.find(([tab]) => tab === view)[1].scrollIntoView({ block: 'nearest', inline: 'center' });
    render();
    list.toTop();
  }

  panel.open(open);
  list.select(open);
  document.body.classList.toggle('open', open !== '');
  render();
}

// Batches many changes into one redraw.
function renderSoon() {
  if (!isWaiting) {
    isWaiting = true;
    requestAnimationFrame(() => {
      isWaiting = false;
      render();
    });
  }
}

function render() {
  const shown = VIEWS[view];
  shown.seek?.(cluster, { text: search.value.trim(), pages });
  const words = search.value.toLowerCase().split(/\s+/).filter(Boolean);
  const fits = text => words.every(word => text.toLowerCase().includes(word));
  const rows = cluster.isLoaded ? shown.rows(cluster, fits, words.length > 0) : [];
  $('view').dataset.view = view;
  $('list').setAttribute('aria-label', shown.name);
  $('columns').hidden = shown.columns.length === 0;
  $('columns').replaceChildren(...drawHead(shown));
  replace($('summary'), !cluster.isLoaded ? [] : shown.summary?.(cluster) ?? [h('b', {}, count(rows.length, shown.one))]);
  $('list').setAttribute('aria-busy', cluster[view].isOpen ?? false);
  search.placeholder = shown.hint ?? 'Search';
  list.set(rows.length > 0 && cluster[view].answer?.hasMore ? [...rows, MORE_ROW] : rows);
  $('empty').hidden = rows.length > 0;
  $('empty').textContent = rows.length > 0 ? '' : visible(whyEmpty(shown, words.length > 0));
  tabs.forEach(([name, tab]) => (name === view ? tab.setAttribute('aria-current', 'page') : tab.removeAttribute('aria-current')));
  renderStanding();
  panel.update();
}

function whyEmpty(shown, isSearch) {
  if (!cluster.isLoaded) {
    return warningOf(cluster) ? '' : 'Loading';
  }

  return cluster[view].isOpen ? 'Searching'
    : cluster[view].failure?.message ?? (isSearch && !shown.hint ? `Nothing matches '${search.value}'` : shown.empty);
}

// Unchanged elements are kept, so that they keep the focus.
function replace(host, children) {
  if (host.textContent !== children.map(child => child.textContent).join('')) {
    host.replaceChildren(...children);
  }
}

function renderStanding() {
  const { status, failure } = cluster;
  const name = status?.cluster || 'pryvd';
  const warning = warningOf(cluster);
  $('cluster').textContent = visible(name);
  document.title = `${warning ? '▲ ' : ''}${visible(name)} · pryvd`;
  const standing = failure ? ['bad', 'not connected'] : !status ? ['busy', 'connecting'] : status.quorum ? ['good', `live, ${status.leader} leads`] : ['bad', 'no leader'];
  replace($('standing'), [mark(standing[0]), h('span', {}, standing[1])]);

  $('banner').hidden = !warning;
  if ($('banner').textContent !== warning) {
    $('banner').textContent = warning;
  }
}

// Returns the banner: what is wrong, what it means, and how old the displayed data is.
function warningOf({ status, failure, heard }) {
  if (failure) {
    return heard ? `${visible(status?.node ?? 'The node')} is not responding. This data is ${duration(Date.now() - heard)} old; the page updates when the node is back.` : 'The node has not responded yet.';
  }

  return visible(status?.warning ?? '');
}

document.querySelector('nav').append(...tabs.map(([, tab]) => tab));
search.addEventListener('input', () => {
  pages = 1;
  list.toTop();
  render();
});
$('summary').addEventListener('input', render);
$('summary').addEventListener('click', event => {
  const state = event.target.closest('[data-search]')?.dataset.search;
  if (state) {
    search.value = search.value === state ? '' : state;
    list.toTop();
  }

  render();
});
addEventListener('hashchange', follow);
addEventListener('keydown', event => {
  if (document.querySelector('dialog[open]')) {
    return;
  }

  if (event.key === '/' && !event.target.matches('input, select') && !event.ctrlKey && !event.metaKey) {
    event.preventDefault();
    search.focus();
  } else if (event.key === 'Escape') {
    search.value = '';
    document.querySelector('#summary form')?.reset();
    go('');
    $('list').focus();
    render();
  } else if (event.key === 'ArrowDown' && event.target === search) {
    event.preventDefault();
    $('list').focus();
  }
});

follow();
cluster.start();
setInterval(() => document.hidden || panel.update(), AGE_INTERVAL);
