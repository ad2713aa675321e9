// A virtual list: only the visible rows are in the DOM. All rows have the same height.

import { h } from './dom.js';

const SPARE = 6;

const isChoice = row => !row.title || row.open;

export class List {
  #host;
  #space = h('div', { class: 'space', role: 'presentation' });
  #rows = [];
  #shown = new Map();
  #draw;
  #open;
  #active = null;
  #height = 30;

  // draw(row) gives the cells of a row, open(row) is called when one is chosen.
  constructor(host, draw, open) {
    [this.#host, this.#draw, this.#open] = [host, draw, open];
    host.append(this.#space);
    host.addEventListener('scroll', () => this.#render(), { passive: true });
    host.addEventListener('keydown', event => this.#key(event));
    host.addEventListener('focus', () => this.#rows.some(row => row.key === this.#active) || this.#move(-1, 1));
    new ResizeObserver(() => this.#render()).observe(host);
    new ResizeObserver(() => host.parentElement.style.setProperty('--bar', `${host.offsetWidth - host.clientWidth}px`)).observe(this.#space);
  }

  // Each row has a key. Heading rows can be selected only if they open something. The scroll position stays fixed when rows above it change.
  set(rows) {
    const top = Math.floor(this.#host.scrollTop / this.#height);
    const anchor = this.#host.scrollTop > 0 ? this.#rows[top]?.key : undefined;
    this.#rows = rows;
    this.#height = parseFloat(getComputedStyle(this.#host).getPropertyValue('--row')) || this.#height;
    this.#space.style.height = `${rows.length * this.#height}px`;
    const now = anchor === undefined || rows[top]?.key === anchor ? -1 : rows.findIndex(row => row.key === anchor);
    if (now >= 0) {
      this.#host.scrollTop += (now - top) * this.#height;
    }

    this.#render();
  }

  select(key) {
    // An object may appear in two rows; the selected row stays selected.
    this.#active = this.#rows.find(row => row.key === this.#active)?.open === key && key ? this.#active : key;
    this.#render();
  }

  toTop() {
    this.#host.scrollTop = 0;
  }

  #render() {
    const first = Math.max(0, Math.floor(this.#host.scrollTop / this.#height) - SPARE);
    const last = Math.min(this.#rows.length, Math.ceil((this.#host.scrollTop + this.#host.clientHeight) / this.#height) + SPARE);
    const shown = new Map();
    for (let index = first; index < last; index++) {
      const row = this.#rows[index];
      const look = JSON.stringify(row);
      const known = this.#shown.get(row.key);
      const element = known?.look === look ? known.element : this.#make(row);
      element.style.transform = `translateY(${index * this.#height}px)`;
      if (isChoice(row)) {
        element.setAttribute('aria-posinset', index + 1);
        element.setAttribute('aria-selected', row.key === this.#active);
      }

      shown.set(row.key, { look, element });
    }

    this.#shown = shown;
    const wanted = [...shown.values()].map(({ element }) => element);
    if (wanted.length !== this.#space.children.length || wanted.some((element, index) => element !== this.#space.children[index])) {
      this.#space.replaceChildren(...wanted);
    }

    const active = shown.get(this.#active)?.element;
    active ? this.#host.setAttribute('aria-activedescendant', active.id) : this.#host.removeAttribute('aria-activedescendant');
  }

  #make(row) {
    const cells = this.#draw(row);
    return !isChoice(row)
      ? h('div', { class: 'row title', role: 'presentation' }, cells)
      : h('div', { class: `row ${row.title ? 'title' : row.kind}`, role: 'option', id: `row-${row.key}`, 'aria-setsize': this.#rows.length, onclick: event => this.#choose(row, event) }, cells);
  }

  #choose(row, event) {
    if (!getSelection().isCollapsed) {
      return;
    }

    this.select(row.key);
    this.#open(row, event.target.closest('[data-open]')?.dataset.open);
  }

  #key(event) {
    const page = Math.max(1, Math.floor(this.#host.clientHeight / this.#height) - 1);
    const steps = { ArrowDown: 1, ArrowUp: -1, PageDown: page, PageUp: -page, Home: -this.#rows.length, End: this.#rows.length }[event.key];
    const at = this.#rows.findIndex(row => row.key === this.#active);
    if (steps) {
      event.preventDefault();
      this.#move(at, steps);
    } else if (event.key === 'Enter' && at >= 0) {
      this.#open(this.#rows[at]);
    }
  }

  #move(from, steps) {
    const direction = Math.sign(steps);
    let to = Math.min(this.#rows.length - 1, Math.max(0, from + steps));
    while (this.#rows[to] && !isChoice(this.#rows[to])) {
      to += to + direction < 0 || to + direction >= this.#rows.length ? -direction : direction;
      if (to === from) {
        return;
      }
    }

    if (this.#rows[to]) {
      const top = to * this.#height;
      this.#host.scrollTop = Math.min(top, Math.max(this.#host.scrollTop, top + this.#height - this.#host.clientHeight));
      this.select(this.#rows[to].key);
    }
  }
}
