// The dialogs of actions. A dialog checks its fields, describes the effect, and shows the equivalent command.

import { post } from './api.js';
import { h, visible } from './dom.js';

const SLOW_ANSWER_MS = 10000;

// An action with a plan shows the plan first, and is applied only if the plan is still current. checkPlan throws to refuse a plan.
export function ask({ label, text, command, does, plan, checkPlan, after, fields = [], isJob }) {
  const inputs = fields.map(createInput);
  const values = () => Object.fromEntries(fields.map(({ name }, index) => [name, inputs[index].value]));
  const findError = () => fields.map(field => field.check?.(values()[field.name], values())).find(Boolean);
  const said = value => visible(typeof value === 'function' ? value(values()) : value);
  const [what, line, shown, failure] = [h('p', {}), h('code', {}), h('div', { class: 'plan' }), h('p', { class: 'failure', role: 'alert' })];
  const same = h('p', { class: 'same' }, 'Equivalent command: ', line);
  const go = h('button', { type: 'button', class: 'go' });
  const cancel = h('button', { type: 'button' }, 'Cancel');
  const dialog = h('dialog', { 'aria-label': label }, h('h2', {}, label), what,
    inputs.map((element, index) => h('label', {}, fields[index].label, ' ', element)), shown, failure, same, h('p', { class: 'choice' }, go, cancel));
  let [seen, planned] = [null, null];
  const update = () => {
    same.hidden = Boolean(findError());
    what.hidden = same.hidden && typeof text === 'function';
    [what.textContent, line.textContent, failure.textContent, seen] = [said(text), said(command), '', null];
    shown.replaceChildren();
    go.textContent = plan ? 'Show the plan' : label;
  };
  const work = async () => {
    const error = findError();
    if (error) {
      throw new Error(error);
    }

    if (plan && !seen) {
      const request = plan(values());
      planned = await post('Components/PlanComponents', request);
      checkPlan?.(planned);
      seen = { ...request, seenVersions: planned.versions };
      shown.replaceChildren(...drawPlan(planned));
      go.textContent = 'Apply';
      return;
    }

    const reply = plan ? await post('Components/ApplyComponents', seen) : await does(values());
    dialog.close();
    after?.(planned);
    if (isJob && reply.versions?.length === 1) {
      location.hash = `#jobs/${reply.versions[0]}`;
    }

    if (reply.notes?.length > 0) {
      tell(`${label}: done`, reply.notes.map(note => h('p', {}, note)));
    }
  };
  // The inputs are disabled while the request is in flight.
  const fixed = [go, ...inputs];
  go.addEventListener('click', async () => {
    fixed.forEach(element => (element.disabled = true));
    failure.textContent = '';
    const slow = setTimeout(() => (failure.textContent = 'There is no answer yet. Closing this dialog does not withdraw the request.'), SLOW_ANSWER_MS);
    try {
      await work();
      failure.textContent = '';
    } catch (refused) {
      // The component may have changed since the plan was made, so the next click shows a new plan.
      update();
      failure.textContent = refused.message.split('\n').map(visible).join('\n');
    } finally {
      clearTimeout(slow);
      fixed.forEach(element => (element.disabled = false));
    }
  });
  inputs.forEach(element => element.addEventListener('input', update));
  inputs.filter(element => element.matches('input')).forEach(element => element.addEventListener('keydown', event => event.key === 'Enter' && go.click()));
  guardEdits(dialog, cancel, inputs.filter(element => element.matches('textarea')));
  update();
  show(dialog);
}

export const tellFailure = (label, failure) => tell(label, [h('p', { class: 'failure', role: 'alert' }, failure.message)]);

function tell(title, paragraphs) {
  const dialog = h('dialog', { 'aria-label': title }, h('h2', {}, title), paragraphs,
    h('p', { class: 'choice' }, h('button', { type: 'button', onclick: () => dialog.close() }, 'Close')));
  show(dialog);
}

function show(dialog) {
  dialog.addEventListener('close', () => dialog.remove());
  document.body.append(dialog);
  dialog.showModal();
}

// Asks before typed text is lost with the dialog or the page.
function guardEdits(dialog, cancel, texts) {
  const initial = texts.map(element => element.value);
  const isEdited = () => texts.some((element, index) => element.value !== initial[index]);
  const leave = event => {
    event.preventDefault();
    event.stopPropagation();
    if (!isEdited() || confirm('Discard your changes?')) {
      dialog.close();
    }
  };
  const open = new AbortController();
  cancel.addEventListener('click', leave);
  dialog.addEventListener('cancel', leave);
  // A second Escape would close the dialog even if its 'cancel' event is prevented.
  dialog.addEventListener('keydown', event => event.key === 'Escape' && leave(event));
  dialog.addEventListener('close', () => open.abort());
  addEventListener('beforeunload', event => isEdited() && event.preventDefault(), { signal: open.signal });
}

function createInput({ name, type = 'select', options = [], value, min, max, rows = 18 }) {
  const create = {
    text: () => h('textarea', { name, rows, spellcheck: 'false', autocomplete: 'off' }),
    secret: () => h('textarea', { name, rows, class: 'secret', spellcheck: 'false', autocomplete: 'off' }),
    line: () => h('input', { name, spellcheck: 'false', autocomplete: 'off' }),
    number: () => h('input', { name, type, min, max }),
    select: () => h('select', { name }, options.map(([key, text]) => h('option', { value: key }, text))),
  };
  const element = create[type]();
  // Inputs keep the exact text. Invisible characters are escaped only in read-only text.
  element.value = value ?? element.value;
  return element;
}

function drawPlan({ components, decisions, waits, notes }) {
  const changes = components.flatMap(({ words }) => words.map(({ path, old, new: next }) => h('li', {}, `${path}: ${old || 'nothing'} → ${next || 'nothing'}`)));
  const steps = [...decisions.map(({ action, instance, node, reason }) => `${action} ${instance}${node ? ` on ${node}` : ''}: ${reason}`), ...waits.map(({ instance, reason }) => `${instance} waits: ${reason}`), ...(notes ?? [])];
  return [
    h('h3', {}, changes.length > 0 ? 'What changes' : 'Nothing changes'), h('ul', {}, changes),
    ...(steps.length > 0 ? [h('h3', {}, 'What happens'), h('ul', {}, steps.map(step => h('li', {}, step)))] : []),
  ];
}
