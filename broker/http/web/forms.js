// Controls, and the dialog in which each change is made.
import { messageOf, Refusal } from './api.js';
import { refusalNotice, reload } from './live.js';
import { button, el, fill, find, notice, set } from './parts.js';

/** @typedef {import('./parts.js').Child} Child */
/** @typedef {Record<string, string>} FormValues */
/**
 * `run` returns the words for what it has done. With null the dialog stays open, as after a preview.
 * `insistence` is the box that must be ticked to go on after status 409.
 * @typedef {{title: string, submit: string, fields?: Child, text?: Child, destroys?: boolean, insistence?: Insistence,
 *            run: (values: FormValues) => Promise<Child>}} Dialog
 */
/** @typedef {{title: string, name: string}} Insistence */

const TOAST_MS = 8000;
const DELETES_RECORDS = { title: 'Delete these records', name: 'deletes' };
/** @type {ReturnType<typeof setTimeout> | undefined} */
let toastTimer;

/** @type {(name: string, properties?: object) => HTMLInputElement} */
export const input = (name, properties) =>
  set(document.createElement('input'), { name, autocapitalize: 'off', autocomplete: 'off', spellcheck: false, ...properties });
/** @type {(name: string, properties?: object) => HTMLTextAreaElement} */
export const textArea = (name, properties) => set(document.createElement('textarea'), { name, rows: 3, spellcheck: false, ...properties });
/** @type {(title: string, control: HTMLElement, hint?: Child) => HTMLElement} */
export const field = (title, control, hint) => el('label.field', el('span', title), control, hint && el('small', hint));
/** @type {(title: string, name: string, checked?: boolean) => HTMLElement} */
export const checkbox = (title, name, checked = false) => el('label.check', input(name, { type: 'checkbox', value: '1', checked }), title);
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

/** @type {(text: Child, tone?: string) => void} */
export function toast(text, tone = 'good') {
  clearTimeout(toastTimer);
  fill(find('#toast'), notice(tone, text));
  toastTimer = setTimeout(() => fill(find('#toast')), TOAST_MS);
}

/** @type {(error: unknown) => boolean} */
const isConflict = (error) => error instanceof Refusal && error.status === 409;

/** A form that cannot be sent twice, and shows why it failed. @type {(run: (values: FormValues) => Promise<void>) => HTMLFormElement} */
export function guardedForm(run) {
  const form = document.createElement('form');
  form.oninput = ({ target }) => {
    if (target !== form.querySelector('.insistence input')) form.querySelector('[role=alert]')?.remove();
  };
  form.onsubmit = async (event) => {
    event.preventDefault();
    if (form.ariaBusy) return;
    form.ariaBusy = 'true';
    form.querySelector('[role=alert]')?.remove();
    try {
      await run(valuesOf(form));
    } catch (error) {
      const alert = set(notice(isConflict(error) ? 'warning' : 'critical', messageOf(error)), { role: 'alert' });
      const box = form.querySelector('.insistence');
      (box ?? form.lastChild)?.before(alert);
      for (const each of [box, alert]) each?.scrollIntoView({ block: 'nearest' });
    }
    form.ariaBusy = null;
  };
  return form;
}

/** The box goes when a value changes. @type {(form: HTMLFormElement, insistence: Insistence) => void} */
function askToInsist(form, { title, name }) {
  const box = checkbox(title, name);
  box.classList.add('insistence');
  set(box.children[0], { required: true });
  form.lastChild?.before(box);
  form.addEventListener('input', ({ target }) => target !== box.children[0] && box.remove());
}

/**
 * `submit` is the button beside the one that closes it.
 * @type {(title: string, form: HTMLElement, content: Child, submit?: Child) => void}
 */
function showDialog(title, form, content, submit) {
  const dialog = set(document.createElement('dialog'), { ariaLabel: title, onclose: () => dialog.remove() });
  const cancel = button(submit ? 'Cancel' : 'Close', () => dialog.close());
  document.querySelector('dialog')?.close(); // a button that waits for the node may have been pressed twice
  fill(find('#toast'));
  fill(form, el('h2', title), content, el('div.buttons', cancel, submit));
  dialog.append(form);
  document.body.append(dialog);
  dialog.showModal();
}

/** @type {(title: string, reason: string) => void} */
export const openRefusal = (title, reason) => showDialog(title, el('form'), refusalNotice(reason));

/** @type {(options: Dialog) => void} */
export function openDialog({ title, submit, fields, text, destroys, insistence = DELETES_RECORDS, run }) {
  const form = guardedForm(async (values) => {
    const outcome = await run(values).catch((error) => {
      if (isConflict(error)) askToInsist(form, insistence);
      throw error;
    });
    if (outcome === null) return;
    form.closest('dialog')?.close();
    toast(outcome);
    reload();
  });
  const place = destroys && el('p.soft', `This acts on the cluster of ${location.host}.`);
  showDialog(title, form, [text && el('p', text), place, fields], el(destroys ? 'button.danger' : 'button.primary', submit));
}
