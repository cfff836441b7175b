// The form above the records: what to look for, where to begin, and how to show them. All of that is in the address.
import { changeAddress, currentAddress } from './address.js';
import { messageOf } from './api.js';
import { field, fieldsByChoice, input, select, valuesOf } from './forms.js';
import { parsePaths } from './json_text.js';
import { button, el, fill, set, withCode } from './parts.js';
import { NUMBERS, SIDES } from './record_parts.js';

/** @typedef {import('./parts.js').Child} Child */
/** @typedef {Record<string, string>} Values */

const UNDECODABLE = 'cannot be decoded';
const STARTS = [
  ['', 'Newest'],
  ['oldest', 'Oldest'],
  ['offset', 'At an offset'],
  ['time', 'At a time'],
  ['live', 'Live'],
];
const PLACES = [
  ['', 'Text or filter'],
  ['text', 'Text anywhere'],
  ['key', 'In the key'],
  ['value', 'In the value'],
  ['header', 'In a header'],
  ['exact', 'The exact key'],
];
const DECODERS = [
  ['', 'Automatic'],
  ['text', 'Text'],
  ['json', 'JSON'],
  ...NUMBERS.map(([name, title]) => [name, title]),
  ['hex', 'Hex'],
  ['registry', 'By its schema id'],
  ['schema', 'By a subject'],
  ['internal', 'Internal topic'],
];
const EXAMPLES = [
  ['value.status == "NEW" and value.total > 100', 'Compare with `==`, `!=`, `<`, `<=`, `>` and `>=`. Combine with `and`, `or` and `not`.'],
  ['value.items[*].name contains "rope"', '`contains` does not regard case. `[*]` is any item, and `[0]` the first.'],
  ['key == "anna" or header.source == "web"', 'The key, and a header.'],
  ['partition == 2 and time > 1h', 'The last hour. Or write a time such as `2026-01-31T12:00+01:00`; without a zone it is UTC.'],
  [UNDECODABLE, "Records that are not in the topic's format."],
];

/** The parameters of a request for what the address looks for. @type {(values: Values) => import('./address.js').Values} */
export function filterOf({ partition, search, in: where = 'auto' }) {
  if (where === 'exact') return { partition, key: search };
  return { partition, search, in: search && where !== 'text' && where, zone: search && -new Date().getTimezoneOffset() };
}

/** The same for its decoders. @type {(values: Values) => Values} */
export function decodersOf(values) {
  const names = SIDES.flatMap((side) => (values[`${side}_subject`] ? [`${side}_subject`, `${side}_message`] : `${side}_decoder`));
  return Object.fromEntries(names.map((name) => [name, values[name] ?? (name.endsWith('_decoder') ? 'auto' : '')]));
}

/** @type {(side: string, values: Values) => Child} */
function decoderFields(side, values) {
  const [subject, message] = [`${side}_subject`, `${side}_message`];
  const decoder = select(`${side}_decoder`, DECODERS, values[subject] ? 'schema' : values[`${side}_decoder`]);
  const ofSchema = [
    field('Subject', input(subject, { value: values[subject] ?? '', required: true })),
    field('Protobuf message', input(message, { value: values[message] ?? '', placeholder: 'the first' })),
  ];
  return [field(`Decoder of the ${side}`, decoder), ofSchema.map((schema) => fieldsByChoice(decoder, { schema }))];
}

/** The address has the time in UTC, so that a link means the same everywhere. @type {(values: Values) => Child} */
function startFields(values) {
  const start = select('start', STARTS, values.start);
  const localTime = new Date(Date.parse(values.time) || Date.now() - 3600_000).toLocaleString('sv').replace(' ', 'T');
  const starts = fieldsByChoice(start, {
    offset: field('Offset', input('offset', { type: 'number', min: '0', value: values.offset ?? '0', required: true })),
    time: field('Your local time', input('time', { type: 'datetime-local', step: '1', value: localTime, required: true })),
  });
  const partition = input('partition', { type: 'number', min: '0', placeholder: 'all', value: values.partition ?? '' });
  return [field('Start', start), starts, field('Partition', partition)];
}

/** @type {(title: string, panel: HTMLElement) => HTMLElement} */
function panelButton(title, panel) {
  /** @type {(isOpen: boolean) => HTMLElement} */
  function show(isOpen) {
    panel.hidden = !isOpen;
    return set(opener, { ariaExpanded: String(isOpen) });
  }
  const opener = button(title, () => show(Boolean(panel.hidden)), 'text.link');
  panel.addEventListener('invalid', () => show(true), { capture: true });
  return show(!panel.hidden);
}

/** Shows an error below its field until that changes. @type {(control: HTMLInputElement, place: HTMLElement, ...words: Child[]) => void} */
function showFieldError(control, place, ...words) {
  function clear() {
    control.ariaInvalid = null;
    fill(place);
  }
  fill(place, set(el('p.error', words), { role: 'alert' }));
  control.ariaInvalid = 'true';
  control.dispatchEvent(new Event('invalid'));
  control.addEventListener('input', clear, { once: true });
  control.form?.addEventListener('submit', clear, { once: true, capture: true });
}

/**
 * Marks the place in the search that the node has refused. `at` counts bytes.
 * @type {(form: HTMLElement, text: string, at: number) => void}
 */
export function showSearchError(form, text, at) {
  const control = /** @type {HTMLInputElement} */ (form.querySelector('[name=search]'));
  const before = new TextDecoder().decode(new TextEncoder().encode(control.value).slice(0, at));
  const [, wrong, after] = control.value.slice(before.length).match(/^(\S*)([^]*)/) ?? [];
  const quote = el('code', before, el('mark', wrong || '\u00a0'), after);
  showFieldError(control, /** @type {HTMLElement} */ (form.querySelector('.search-error')), quote, text);
}

/** @type {(take: (text: string) => void) => HTMLElement} */
function helpPanel(take) {
  const words = 'Plain text is looked for in all that a record shows, and case matters. A filter asks about fields of the decoded record:';
  const rows = EXAMPLES.map(([example, meaning]) => [
    el(
      'dt',
      button(example, () => take(example), 'text.link'),
    ),
    el('dd', withCode(meaning)),
  ]);
  return set(el('div.card.help', el('p', words), el('dl', rows)), { hidden: true });
}

/** @type {(form: HTMLFormElement) => void} */
function saveForm(form) {
  const { time, ...values } = valuesOf(form);
  // The form has no values of hidden fields, and a subject stands in the place of its decoder.
  const hidden = { offset: null, key_subject: null, key_message: null, value_subject: null, value_message: null };
  for (const side of SIDES) if (values[`${side}_subject`]) values[`${side}_decoder`] = '';
  changeAddress({ ...hidden, ...values, time: time && new Date(time).toISOString() });
}

/** @type {(onSubmit: () => void) => HTMLFormElement} */
export function searchForm(onSubmit) {
  const { values } = currentAddress();
  const form = set(document.createElement('form'), { className: 'search' });
  const search = input('search', { type: 'search', value: values.search ?? '', placeholder: 'text, or value.status == "NEW"' });
  const where = select('in', PLACES, values.in);
  const columns = input('columns', { value: values.columns ?? '', placeholder: 'value.status, header.source' });
  const columnsError = el('div');
  /** @type {(text: string) => HTMLElement} */
  function take(text) {
    where.value = '';
    return set(search, { value: text });
  }
  const help = helpPanel((text) => take(text).focus());
  const choices = [SIDES.map((side) => decoderFields(side, values)), set(field('Columns', columns), { className: 'field columns' })];
  const options = el('div.card.options', el('div.row', choices, el('button.plain', 'Apply')), columnsError);
  options.hidden = !SIDES.some((side) => values[`${side}_decoder`] || values[`${side}_subject`]);
  const findBad = button('Cannot be decoded', () => take(UNDECODABLE) && form.requestSubmit(), 'chip');
  fill(
    form,
    el('div.row', field('Search', search), field('How', where), startFields(values), el('button.primary', 'Show'), el('div.search-error')),
    el('div.buttons', findBad, panelButton('Decoders and columns', options), panelButton('Help', help)),
    options,
    help,
  );
  form.onsubmit = (event) => {
    event.preventDefault();
    try {
      parsePaths(columns.value.trim());
    } catch (error) {
      return showFieldError(columns, columnsError, messageOf(error));
    }
    saveForm(form);
    onSubmit();
  };
  return form;
}
