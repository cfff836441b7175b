// What all pages are made of. Texts reach the document only as text nodes, so no name or record can become markup.

/** @typedef {Node | string | number | null | undefined | false | Children} Child */
/** @typedef {Child[]} Children */
/** @typedef {{title: string, parent?: Child, actions?: Child, content: Child}} Page */

export const UNKNOWN = '–';
const HANDLERS = /** @type {const} */ (['onclick', 'onkeydown', 'onpointermove', 'onpointerleave', 'onblur']);

/** @type {(child: Child) => Node[]} */
function nodesOf(child) {
  if (Array.isArray(child)) return child.flatMap(nodesOf);
  if (child === null || child === undefined || child === false) return [];
  return [child instanceof Node ? child : document.createTextNode(String(child))];
}

/**
 * el('p.soft', 'text', child, [more]). Null and false are left out.
 * @type {(selector: string, ...children: Children) => HTMLElement}
 */
export function el(selector, ...children) {
  const [tag, ...classes] = selector.split('.');
  const element = document.createElement(tag);
  element.classList.add(...classes);
  for (const node of nodesOf(children)) element.append(node);
  return element;
}

export const set = Object.assign;
/** @type {(parent: Element, ...children: Children) => void} */
export const fill = (parent, ...children) => parent.replaceChildren(...nodesOf(children));
/** @type {(selector: string) => HTMLInputElement} */
export const find = (selector) => /** @type {HTMLInputElement} */ (document.querySelector(selector));

/**
 * Like fill(), but keeps the nodes that have not changed, so that a refresh takes away neither the focus nor a selection.
 * @type {(parent: Node, ...children: Children) => void}
 */
export function patch(parent, ...children) {
  const wanted = nodesOf(children);
  wanted.forEach((node, i) => {
    const old = parent.childNodes[i];
    if (!old) return void parent.appendChild(node);
    if (!old.cloneNode().isEqualNode(node.cloneNode())) return old.replaceWith(node);
    // A button that stays may now stand in the row of something else.
    if (old instanceof HTMLElement && node instanceof HTMLElement) for (const name of HANDLERS) set(old, { [name]: node[name] });
    patch(old, [...node.childNodes]);
  });
  while (parent.childNodes.length > wanted.length) parent.lastChild?.remove();
}

/** @type {(href: string, ...children: Children) => HTMLElement} */
export const anchor = (href, ...children) => set(el('a', children), { href });
/** @type {(title: string, onclick: () => void, kind?: string) => HTMLElement} */
export const button = (title, onclick, kind = 'plain') => set(el(`button.${kind}`, title), { type: 'button', onclick });
/** @type {(tone: string, text: string) => HTMLElement} */
export const badge = (tone, text) => el(`span.badge.${tone}`, text);
/** @type {(tone: string, ...children: Children) => HTMLElement} */
export const notice = (tone, ...children) => el(`div.notice.${tone}`, children);
/** @type {(title: string, value: Child, ...more: Children) => HTMLElement} */
export const tile = (title, value, ...more) => el('div.tile', el('span.soft', title), el('strong', value ?? UNKNOWN), more);
/** @type {(items: Children) => Children} */
export const commas = (items) => items.map((item, i) => [i > 0 && ', ', item]);
/** Text with `code` in it. @type {(text: string) => Children} */
export const withCode = (text) => text.split('`').map((part, i) => (i % 2 ? el('code', part) : part));
