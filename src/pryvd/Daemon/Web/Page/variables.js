// The actions on variables and secrets. The page never reads a secret, and hides one while it is typed.

import { get, post } from './api.js';
import { ask } from './dialog.js';
import { readable } from './states.js';

const STALE = { 'mode.stale': true };
const EFFECT = 'Files that use it are rendered again at once. Instances that have it in their command or environment restart, one at a time.';

const BACKUP_PASSWORD = 'pryvd.backup.password';
const LOSS_OF_BACKUPS = "The repository keeps its present password. With any other, no backup can be made or restored, and without the present one all backups are lost. 'pryvd backup setup' checks a password before it stores it.";
const ACCEPTED_ALERTS = { scope: 'cluster', key: 'pryvd.alerts.accepted' };

// The daemon sends this in place of a password within a URL.
const MASK = '***';

export const variableActions = item => [{ label: item.secret ? 'Replace' : 'Change', open: () => change(item) }, {
  label: 'Delete',
  text: `${item.key} is deleted from the scope ${item.scope}. ${item.key === BACKUP_PASSWORD ? LOSS_OF_BACKUPS : 'An instance that needs it cannot start without it.'} 'pryvd var rollback' brings it back.`,
  command: `pryvd var delete${scopeFlag(item.scope)} ${item.key}`,
  does: () => post('Vars/DeleteVar', { scope: item.scope, key: item.key, ifVersion: item.version }).catch(failure => rethrow(failure, item)),
}];

export const newVariable = secret => ({
  label: secret ? 'New secret' : 'New variable',
  fields: [
    { name: 'key', label: 'Name', type: 'line', check: key => !key.trim() && 'Enter a name.' },
    { name: 'scope', label: 'Scope', type: 'line', value: 'cluster', check: scope => !scope.trim() && 'Enter a scope: cluster, group/NAME, node/NAME or component/NAME.' },
    ...valueFields(secret, '""'),
  ],
  text: `The scope is cluster, group/NAME, node/NAME or component/NAME.${secret ? ' The dashboard cannot show the value again.' : ''}`,
  command: values => commandOf({ ...values, secret }),
  does: values => set({ scope: values.scope.trim(), key: values.key.trim(), secret, version: '0' }, values),
});

export const acceptAlert = code => ({
  label: 'Accept',
  text: `The cluster stays without this protection, and ${code} is not raised again. 'pryvd alert accept ${code} --undo' brings the alert back.`,
  command: `pryvd alert accept ${code}`,
  async does() {
    const { vars } = await get('Vars/ListVars', { scope: ACCEPTED_ALERTS.scope, prefix: ACCEPTED_ALERTS.key });
    const { json = '""', version = '0' } = vars.find(({ key }) => key === ACCEPTED_ALERTS.key) ?? {};
    return set({ ...ACCEPTED_ALERTS, version }, { value: `${JSON.parse(json)} ${code}`.trim() });
  },
});

async function change({ scope, key }) {
  const { var: item } = await get('Vars/GetVar', { scope, key, ...STALE });
  ask({
    label: item.secret ? 'Replace' : 'Change',
    fields: valueFields(item.secret, item.json),
    text: `${key} gets a new value. ${key === BACKUP_PASSWORD ? LOSS_OF_BACKUPS : EFFECT}`,
    command: values => commandOf({ ...item, ...values }),
    does: values => set(item, values),
  });
}

function valueFields(secret, json) {
  if (secret) {
    return [{ name: 'value', label: 'Value', type: 'secret', rows: 4, check: value => !value && 'Enter the secret.' }];
  }

  const isText = json.startsWith('"');
  const check = (value, { format }) => {
    if (json.includes(`:${MASK}@`) && value.includes(`:${MASK}@`)) {
      return `The password in this value is hidden. Replace ${MASK} with the password.`;
    }

    return format === 'json' && !isJson(value) && 'This is not valid JSON. Correct it, or choose the format "text".';
  };
  return [
    { name: 'format', label: 'Format', options: [['text', 'text'], ['json', 'JSON: a number, true, false, a list or an object']], value: isText ? 'text' : 'json' },
    { name: 'value', label: 'Value', type: 'text', rows: 8, value: isText ? JSON.parse(json) : readable(json, 2), check },
  ];
}

function set(item, { value, format }) {
  const assignment = { key: item.key, json: format === 'json' ? value : JSON.stringify(value), secret: item.secret, ifVersion: item.version };
  return post('Vars/SetVars', { scope: item.scope, vars: [assignment] }).catch(failure => rethrow(failure, item));
}

// The daemon's message about a conflict speaks of versions, which the user has not named.
async function rethrow(failure, { scope, key, version }) {
  const current = failure.code === 'FAILED_PRECONDITION' && await get('Vars/GetVar', { scope, key }).catch(() => undefined);
  if (!current || current.var.version === version) {
    throw failure;
  }

  throw new Error(version === '0'
    ? `${key} already exists in the scope ${scope}. Choose another name, or open ${key} in the list to change it.`
    : `${key} was changed while this dialog was open. Close the dialog, and look at the variable again.`);
}

const scopeFlag = scope => (scope === 'cluster' ? '' : ` --scope ${scope}`);

const commandOf = ({ scope, key, secret, format }) => `pryvd var set${secret ? ' --secret' : ''}${format === 'json' ? ' --json' : ''}${scopeFlag(scope)} ${key}=@FILE`;

function isJson(text) {
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}
