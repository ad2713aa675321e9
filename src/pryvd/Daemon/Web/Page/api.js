// The client for the API of the node that served this page. All reads are stale reads, so they work without a leader.

// A stream sends a heartbeat every ten seconds. A longer silence means that the connection was dropped, for example by a firewall.
const STREAM_TIMEOUT = 25000;

export class ApiError extends Error {
  constructor({ code, message }) {
    super(message);
    this.code = code;
  }
}

// The request got no answer from the daemon. 'pryvd ui' reports that as a server error in plain text.
class NoAnswer extends Error {
  constructor(advice = '') {
    super(`The node that serves this page does not answer.${advice}`);
  }
}

export async function get(method, query = {}, signal) {
  const reply = await ask(method, query, signal);
  return reply.json();
}

// Sends a write request, and throws if it is rejected.
export async function post(method, message) {
  try {
    const reply = await request(`/v1/${method}`, { method: 'POST', headers: { 'Content-Type': 'application/json' }, body: JSON.stringify(message) });
    return await reply.json();
  } catch (failure) {
    throw failure instanceof NoAnswer || failure instanceof TypeError ? new NoAnswer(' It may or may not have received this request. Check the result when the page is connected again.') : failure;
  }
}

// Yields a stream's messages in batches. Throws on a server error or a timeout.
export async function* stream(method, query, signal) {
  const reply = await ask(method, query, signal, { 'Pryvd-Pulse': '10' });
  const reader = reply.body.pipeThrough(new TextDecoderStream()).getReader();
  try {
    let rest = '';
    for (;;) {
      const { value, done } = await soon(reader.read());
      if (done) {
        return;
      }

      const lines = (rest + value).split('\n');
      rest = lines.pop();
      const messages = lines.filter(Boolean).map(line => JSON.parse(line));
      const end = messages.findIndex(message => message.error);
      yield end < 0 ? messages : messages.slice(0, end);
      if (end >= 0) {
        throw new ApiError(messages[end].error);
      }
    }
  } finally {
    // Closes the connection; a stream that has failed has none.
    reader.cancel().catch(() => {});
  }
}

async function soon(answer) {
  let timer;
  const silence = new Promise((_, fail) => (timer = setTimeout(() => fail(new Error('the connection was lost')), STREAM_TIMEOUT)));
  try {
    return await Promise.race([answer, silence]);
  } finally {
    clearTimeout(timer);
  }
}

const ask = (method, query, signal, headers) => request(`/v1/${method}?${new URLSearchParams(query)}`, { signal, headers });

async function request(url, options) {
  const reply = await fetch(url, options).catch(failure => Promise.reject(failure.name === 'AbortError' ? failure : new NoAnswer()));
  if (reply.ok) {
    return reply;
  }

  if (reply.headers.get('Content-Type')?.startsWith('application/json')) {
    throw new ApiError((await reply.json()).error);
  }

  throw reply.status >= 500 ? new NoAnswer() : new Error((await reply.text()).trim() || `The request was refused with the status ${reply.status}.`);
}
