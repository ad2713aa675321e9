// A virtual list: only the visible rows are in the DOM. A row is assumed to have the minimum height until it is drawn and measured.

import { h } from './dom.js';

const SPARE = 6;

// Measuring rows moves others into view, which must be measured too.
const MAX_PASSES = 3;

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
  // The measured height of each row by key, and the position of each row followed by the total height.
  #heights = new Map();
  #tops = [0];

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
    this.#height = parseFloat(getComputedStyle(this.#host).getPropertyValue('--row')) || this.#height;
    this.#layOut(rows);
    this.#render();
  }

  #layOut(rows) {
    const first = this.#indexAt(this.#host.scrollTop);
    const anchor = this.#host.scrollTop > 0 ? this.#rows[first]?.key : undefined;
    const anchorTop = this.#tops[first];
    const heights = new Map();
    [this.#rows, this.#tops] = [rows, [0]];
    for (const { key } of rows) {
      const measured = this.#heights.get(key);
      measured && heights.set(key, measured);
      this.#tops.push(this.#tops.at(-1) + (measured ?? this.#height));
    }

    this.#heights = heights;
    this.#space.style.height = `${this.#tops.at(-1)}px`;
    const now = anchor === undefined ? -1 : rows.findIndex(row => row.key === anchor);
    if (now >= 0 && this.#tops[now] !== anchorTop) {
      this.#host.scrollTop += this.#tops[now] - anchorTop;
    }
  }

  #indexAt(position) {
    return Math.max(0, this.#tops.findLastIndex(top => top <= position));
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
    for (let pass = 0; pass < MAX_PASSES; pass++) {
      this.#place();
      if (!this.#measure()) {
        return;
      }

      this.#layOut(this.#rows);
    }

    this.#place();
  }

  // Returns true if the height of a row has changed. The rows of a hidden list have no height.
  #measure() {
    let hasChanged = false;
    for (const [key, { element }] of this.#shown) {
      const height = element.offsetHeight;
      if (height > 0 && height !== (this.#heights.get(key) ?? this.#height)) {
        this.#heights.set(key, height);
        hasChanged = true;
      }
    }

    return hasChanged;
  }

  #place() {
    const first = Math.max(0, this.#indexAt(this.#host.scrollTop) - SPARE);
    const last = Math.min(this.#rows.length, this.#indexAt(this.#host.scrollTop + this.#host.clientHeight) + 1 + SPARE);
    const shown = new Map();
    for (let index = first; index < last; index++) {
      const row = this.#rows[index];
      const look = JSON.stringify(row);
      const known = this.#shown.get(row.key);
      const element = known?.look === look ? known.element : this.#make(row);
      element.style.transform = `translateY(${this.#tops[index]}px)`;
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
      this.#host.scrollTop = Math.min(this.#tops[to], Math.max(this.#host.scrollTop, this.#tops[to + 1] - this.#host.clientHeight));
      this.select(this.#rows[to].key);
    }
  }
}
