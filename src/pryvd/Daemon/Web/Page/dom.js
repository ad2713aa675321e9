// All elements are created here. Text from the cluster always becomes a text node, never markup.

export const h = (name, attributes, ...children) => fill(document.createElement(name), attributes, children);

// Creates an SVG element.
export const svg = (name, attributes, ...children) => fill(document.createElementNS('http://www.w3.org/2000/svg', name), attributes, children);

function fill(element, attributes, children) {
  for (const [key, value] of Object.entries(attributes ?? {})) {
    if (key.startsWith('on')) {
      element.addEventListener(key.slice(2), value);
    } else if (value !== undefined && value !== false) {
      element.setAttribute(key, value === true ? '' : value);
    }
  }

  element.append(...children.flat().filter(child => child !== undefined && child !== null && child !== '')
    .map(child => (child instanceof Node ? child : visible(String(child)))));
  return element;
}

// Returns the icon of a state. The state's name appears next to it or in its title.
export function mark(kind, title) {
  return h('i', { class: `mark ${kind}`, ...(title ? { title: visible(title), role: 'img', 'aria-label': visible(title) } : { 'aria-hidden': 'true' }) });
}

// Escapes invisible characters and those that change the writing direction.
export function visible(text) {
  return text.replace(/[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/gu, hidden => (
    { '\n': '\\n', '\t': '\\t', '\r': '\\r' }[hidden] ?? `\\u${hidden.codePointAt(0).toString(16).padStart(4, '0')}`));
}

// Removes color codes from a line of output. Tabs and joined characters are kept.
export function line(text) {
  return text.replace(/\u001b\[[\d;]*m/g, '').replace(/[^\P{Cc}\t]|[\u061c\u200e\u200f\u2028-\u202e\u2066-\u2069]/gu, visible);
}

export function clock(ms) {
  if (!Number(ms)) {
    return 'never';
  }

  const time = new Date(Number(ms));
  const today = new Date().toDateString() === time.toDateString();
  return today ? time.toLocaleTimeString('en-GB') : `${time.toLocaleDateString('en-GB', { day: 'numeric', month: 'short' })} ${time.toLocaleTimeString('en-GB')}`;
}

export function duration(ms) {
  const seconds = Math.max(0, Math.floor(Number(ms) / 1000));
  return seconds < 60 ? `${seconds} s`
    : seconds < 3600 ? `${Math.floor(seconds / 60)} min`
    : seconds < 172800 ? `${Math.floor(seconds / 3600)} h`
    : `${Math.floor(seconds / 86400)} days`;
}

export const since = ms => (Number(ms) ? duration(Date.now() - Number(ms)) : '');

export const count = (number, one, many = `${one}s`) => `${number.toLocaleString('en')} ${number === 1 ? one : many}`;
