// Parses and builds the URL fragment: #nodes/n1, #components/web, #nodes/web/0. A kind other than the view's default is explicit, as in #events/node:n1.

const KINDS = ['node', 'machine', 'component', 'instance', 'event', 'var', 'notice', 'job', 'line', 'host'];

const OWN = { nodes: 'node', components: 'component', users: 'instance', traffic: 'host', logs: 'line', jobs: 'job', events: 'event', vars: 'var' };

// Returns the default kind for an id. Only instances have a slash in their name.
const kindOf = (view, id) => (id.includes('/') && ['node', 'component'].includes(OWN[view]) ? 'instance' : OWN[view]);

export function addressOf(view, key) {
  const [kind, id] = [key.slice(0, key.indexOf(':')), key.slice(key.indexOf(':') + 1)];
  const text = kind === kindOf(view, id) && !id.includes(':') ? id : key;
  return key ? `#${view}/${encodeURIComponent(text).replaceAll('%2F', '/').replaceAll('%3A', ':')}` : `#${view}`;
}

// Returns the view and the key of the open object, as kind:name.
export function parseAddress(address) {
  const [, view, text] = /^#?([^/]*)\/?(.*)$/.exec(address);
  const id = decoded(text);
  return [view, !id || KINDS.includes(id.split(':')[0]) && id.includes(':') ? id : `${kindOf(view, id)}:${id}`];
}

function decoded(text) {
  try {
    return decodeURIComponent(text);
  } catch {
    return text; // A hand-typed URL may contain a bare percent sign.
  }
}
