// The settings of a topic, a group or a node, and the dialog that changes one.
import { withQuery } from './address.js';
import { post } from './api.js';
import { age, size } from './format.js';
import { checkbox, field, input, linesOf, openDialog } from './forms.js';
import { live } from './live.js';
import { el } from './parts.js';
import { actionButton } from './rights.js';
import { filterField, table } from './table.js';

/** @typedef {{setting: string, source: string, value: string | null, sensitive: boolean}} Setting */

const EVERY_MS = 30000;
export const UNITS_HINT = "A plain number has the unit in the setting's name. Times and sizes may be written as 7d and 10MB.";
const UNITS = { ms: 'milliseconds', seconds: 'seconds', minutes: 'minutes', hours: 'hours', bytes: 'bytes' };

/** The unit that a setting's name has. @type {(setting: string) => string | undefined} */
const unitOf = (setting) => Object.entries(UNITS).find(([ending]) => setting.endsWith(`.${ending}`))?.[1];

/** Settings that delete records are refused until the box is ticked. @type {(deletes?: string) => {yes: boolean}} */
export const keepRecords = (deletes) => ({yes : Boolean(deletes)});

/** The lines of a text area as SETTING=VALUE. @type {(text: string) => string[]} */
export function settingsOf(text) {
  const wrong = linesOf(text).find((line) => !line.includes('='));
  if (wrong) throw new Error(`“${wrong}” is not NAME=VALUE.`);
  return linesOf(text).map((line) => line.replace(/\s*=\s*/, '='));
}

/** @type {(row: Setting) => import('./parts.js').Child} */
function valueCell({ setting, value, sensitive }) {
  if (sensitive || !value) return el('em.soft', sensitive ? 'hidden' : 'empty');
  const number = Number(value);
  const isPlain = !(number >= 10000 && Number.isSafeInteger(number));
  const short = isPlain ? null : setting.endsWith('.ms') ? age(number) : setting.endsWith('.bytes') && size(number);
  return [el('code', value), short && el('span.soft', ` (${short})`)];
}

/** @type {(owner: string, name: string, row: Setting) => void} */
function openSettingDialog(owner, name, { setting, source, value, sensitive }) {
  const unit = unitOf(setting);
  openDialog({
    title: `Change ${setting}`,
    submit: 'Save',
    text: `For the ${owner} ${name}.`,
    fields: [
      field(
        unit ? `Value in ${unit}, or with a unit` : 'Value',
        input('value', { value: value ?? '', type: sensitive ? 'password' : 'text' }),
        unit && UNITS_HINT,
      ),
      source === owner && checkbox('Use the default instead', 'unset'),
    ],
    async run(values) {
      const change = values.unset ? { unset: setting } : { argument: `${setting}=${values.value}` };
      await post(`commands/${owner}/config`, { name, ...change, ...keepRecords(values.deletes) });
      return `${setting} is ${values.unset ? 'back to its default' : 'changed'}.`;
    },
  });
}

/** Brokers describe the settings that Kafka lacks only where they are set. @type {(owner: string, name: string) => void} */
function openNewSettingDialog(owner, name) {
  openDialog({
    title: 'Add a setting',
    submit: 'Save',
    text: `For the ${owner} ${name}: one that the list lacks${owner === 'topic' ? ', such as schema.check' : ''}.`,
    fields: [field('Setting', input('setting', { required: true })), field('Value', input('value', {}), UNITS_HINT)],
    async run(values) {
      await post(`commands/${owner}/config`, { name, argument: `${values.setting}=${values.value}`, ...keepRecords(values.deletes) });
      return `${values.setting} is set.`;
    },
  });
}

/** Those that are set come first. @type {(owner: 'topic' | 'group' | 'node', name: string) => import('./parts.js').Child} */
export function settingsView(owner, name) {
  const demand = { rights: [{ operation: 'AlterConfigs', ...(owner !== 'node' && { [owner]: name }) }] };
  /** @type {import('./table.js').Column[]} */
  const columns = [
    ['Setting', (row) => el(row.source === 'default' ? 'span' : 'strong', row.setting), 'name'],
    ['Value', valueCell, 'name'],
    ['Set by', (row) => el(row.source === 'default' ? 'span.soft' : 'span', row.source), 'wide'],
    ['', (row) => actionButton('Edit', () => openSettingDialog(owner, name, row), demand), 'actions'],
  ];
  /** @type {(row: Setting) => number} */
  const rank = ({ source }) => (source === owner ? 0 : source === 'default' ? 2 : 1);
  /** @type {(answer: {output: Setting[]}) => import('./parts.js').Child} */
  function render({ output }) {
    const rows = [...output].sort((a, b) => rank(a) - rank(b) || a.setting.localeCompare(b.setting));
    return table(columns, rows, { textOf: (row) => row.setting });
  }
  const add = actionButton('Add a setting', () => openNewSettingDialog(owner, name), demand);
  return [el('div.row', filterField('Filter by name'), add), live(withQuery(`commands/${owner}/config`, { name }), EVERY_MS, render)];
}
