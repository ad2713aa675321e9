// Reads data again and again while a view that needs it is open.

const INTERVAL = 5000;

// A slow query is repeated less often, so that it uses at most 2 % of a CPU on the nodes. One slow answer does not count:
// it usually waited for a node during a change of leader, and lacks that node's data.
const IDLE_FACTOR = 50;

// A known change is read sooner than the next poll, but not sooner than this.
const MIN_REST_MS = 250;
const CHANGE_PRIORITY = 5;

// The debounce delay while the user types.
const DEBOUNCE_MS = 250;

export class PolledQuery {
  // The answer to the latest query. Answers to earlier queries are discarded.
  answer = null;
  // The error of the latest query, or null.
  failure = null;
  // Whether a new query is still pending.
  isOpen = false;

  #ask;
  #changed;
  #interval;
  #idleFactor;
  #question;
  #revision;
  #restsUntil = 0;
  #timer;
  #due = 0;
  #lastDuration = 0;
  #end = new AbortController();

  // ask(question, signal) returns the answer, which is refreshed after the interval.
  constructor(ask, changed, pause = INTERVAL, idleFactor = IDLE_FACTOR) {
    [this.#ask, this.#changed, this.#interval, this.#idleFactor] = [ask, changed, pause, idleFactor];
  }

  // Another revision means that the answer is known to have changed.
  seek(question, revision) {
    const text = JSON.stringify(question);
    const due = revision === this.#revision ? this.#due : this.#restsUntil;
    clearTimeout(this.#timer);
    if (text !== this.#question || performance.now() >= due) {
      this.#end.abort();
      this.#end = new AbortController();
      this.isOpen ||= text !== this.#question;
      this.#find(question, this.isOpen && this.#question ? DEBOUNCE_MS : 0, this.#end.signal);
      [this.#question, this.#revision, this.#due, this.#restsUntil] = [text, revision, Infinity, Infinity];
    } else if (due < Infinity) {
      this.#timer = setTimeout(this.#changed, due - performance.now() + 1);
    }
  }

  async #find(question, delay, signal) {
    await new Promise(done => setTimeout(done, delay));
    if (signal.aborted) {
      return;
    }

    const start = performance.now();
    let [answer, failure] = [null, null];
    try {
      answer = await this.#ask(question, signal);
    } catch (refused) {
      failure = refused;
    }

    if (!signal.aborted) {
      // If only a refresh failed, the previous answer is kept.
      this.answer = failure && !this.isOpen ? this.answer : answer;
      [this.failure, this.isOpen] = [failure, false];
      const duration = performance.now() - start;
      const idle = this.#idleFactor * Math.min(duration, this.#lastDuration);
      this.#due = performance.now() + Math.max(this.#interval, idle);
      this.#restsUntil = performance.now() + Math.max(MIN_REST_MS, idle / CHANGE_PRIORITY);
      this.#lastDuration = duration;
      this.#changed();
    }
  }
}
