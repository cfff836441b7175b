// Controls, and the dialog in which each change is made.
import { messageOf, Refusal, session } from './api.js';
import { refusalNotice, reload } from './live.js';
import { button, el, fill, find, notice, set } from './parts.js';

/** @typedef {import('./parts.js').Child} Child */
/** @typedef {Record<string, string>} FormValues */
/**
 * `run` returns the words for what it has done. With null the dialog stays open, as after a preview.
 * @typedef {{title: string, submit: string, fields?: Child, text?: Child, destroys?: boolean, need?: import('./api.js').Need,
 *            run: (values: FormValues) => Promise<string | null>}} Dialog
 */

const TOAST_MS = 8000;
/** @type {ReturnType<typeof setTimeout> | undefined} */
let toastTimer;

/** @type {(name: string, properties?: object) => HTMLInputElement} */
export const input = (name, properties) =>
  set(document.createElement('input'), { name, autocapitalize: 'off', autocomplete: 'off', spellcheck: false, ...properties });
/** @type {(name: string, properties?: object) => HTMLTextAreaElement} */
export const textArea = (name, properties) => set(document.createElement('textarea'), { name, rows: 3, spellcheck: false, ...properties });
/** @type {(title: string, control: HTMLElement, hint?: Child) => HTMLElement} */
export const field = (title, control, hint) => el('label.field', el('span', title), control, hint && el('small', hint));
/** @type {(title: string, name: string) => HTMLElement} */
export const checkbox = (title, name) => el('label.check', input(name, { type: 'checkbox', value: '1' }), title);
/** @type {(text?: string) => string[]} */
export const linesOf = (text = '') =>
  text
    .split('\n')
    .map((line) => line.trim())
    .filter(Boolean);
/** @type {(form: HTMLFormElement) => FormValues} */
export const valuesOf = (form) => Object.fromEntries([...new FormData(form)].map(([name, value]) => [name, String(value)]));

/**
 * A choice is a value, or a value and its title.
 * @type {(name: string, choices: (string | string[])[], value?: string) => HTMLSelectElement}
 */
export function select(name, choices, value) {
  const element = set(document.createElement('select'), { name });
  for (const [key, title = key] of choices.map((choice) => [choice].flat())) element.add(new Option(title, key, false, key === value));
  return element;
}

/** Shows only the field of the chosen value. @type {(choice: HTMLSelectElement, fields: Record<string, HTMLElement>) => Child} */
export function fieldsByChoice(choice, fields) {
  const update = () => {
    for (const each of Object.values(fields)) {
      each.hidden = each !== fields[choice.value];
      set(each.children[1], { disabled: each.hidden });
    }
  };
  choice.addEventListener('change', update);
  update();
  return [...new Set(Object.values(fields))];
}

/** A field in which a name has to be typed again. @type {(name: string) => HTMLElement} */
export function confirmField(name) {
  const control = input('confirmation', { required: true });
  control.oninput = () => control.setCustomValidity(control.value.trim() === name ? '' : 'This is not the name.');
  return field('Type its name to confirm', control);
}

/** @type {(text: string) => void} */
export function toast(text) {
  clearTimeout(toastTimer);
  fill(find('#toast'), notice('good', text));
  toastTimer = setTimeout(() => fill(find('#toast')), TOAST_MS);
}

/** A form that cannot be sent twice, and shows why it failed. @type {(run: (values: FormValues) => Promise<void>) => HTMLFormElement} */
export function guardedForm(run) {
  const form = document.createElement('form');
  form.oninput = ({ target }) => {
    if (target !== form.elements.namedItem('deletes')) form.querySelector('[role=alert]')?.remove();
  };
  form.onsubmit = async (event) => {
    event.preventDefault();
    if (form.ariaBusy) return;
    form.ariaBusy = 'true';
    form.querySelector('[role=alert]')?.remove();
    try {
      await run(valuesOf(form));
    } catch (error) {
      const alert = set(notice('critical', messageOf(error)), { role: 'alert' });
      form.lastChild?.before(alert);
      alert.scrollIntoView({ block: 'nearest' });
    }
    form.ariaBusy = null;
  };
  return form;
}

/** After status 409: a box that must be ticked to go on. It goes when a value changes. @type {(form: HTMLFormElement) => void} */
function askToDeleteRecords(form) {
  const box = checkbox('Delete these records', 'deletes');
  set(box.children[0], { required: true });
  form.lastChild?.before(box);
  form.addEventListener('input', ({ target }) => target !== box.children[0] && box.remove());
}

/** @type {(options: Dialog) => void} */
export function openDialog({ title, submit, fields, text, destroys, need = 'change', run }) {
  const dialog = set(document.createElement('dialog'), { ariaLabel: title, onclose: () => dialog.remove() });
  fill(find('#toast'));
  const refusal = session.refused[need];
  const form = guardedForm(async (values) => {
    const outcome = await run(values).catch((error) => {
      if (error instanceof Refusal && error.status === 409) askToDeleteRecords(form);
      throw error;
    });
    if (outcome === null) return;
    dialog.close();
    toast(outcome);
    reload();
  });
  const cancel = button(refusal ? 'Close' : 'Cancel', () => dialog.close());
  const place = destroys && el('p.soft', `This acts on the cluster of ${location.host}.`);
  const buttons = el('div.buttons', cancel, !refusal && el(destroys ? 'button.danger' : 'button.primary', submit));
  fill(form, el('h2', title), refusal ? refusalNotice(refusal) : [text && el('p', text), place, fields], buttons);
  dialog.append(form);
  document.body.append(dialog);
  dialog.showModal();
}
