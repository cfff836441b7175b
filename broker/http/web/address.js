// The state of a view is its address: #SECTION[/NAME][?PARAMETERS].
import { anchor, el } from './parts.js';

/** @typedef {Record<string, string | number | boolean | null | undefined | string[]>} Values */

/** Leaves out what is empty. True becomes 1, and a list repeats its parameter. @type {(values: Values) => string} */
export function queryOf(values) {
  const query = new URLSearchParams();
  for (const [name, value] of Object.entries(values))
    for (const each of [value].flat()) if (each || each === 0) query.append(name, each === true ? '1' : String(each));
  return query.toString();
}

/** @type {(path: string, values: Values) => string} */
export const withQuery = (path, values) => [path, queryOf(values)].filter(Boolean).join('?');
/** @type {(topic: string, route: string) => string} */
export const topicPath = (topic, route) => `topics/${encodeURIComponent(topic)}/${route}`;
/** @type {(section: string, name?: string | number | null, values?: Values) => string} */
export const hrefOf = (section, name = null, values = {}) =>
  withQuery(name === null ? `#${section}` : `#${section}/${encodeURIComponent(name)}`, values);
/** @type {(section: string, name: string, values?: Values, title?: string | number) => HTMLElement} */
export const link = (section, name, values, title = name || '(no name)') => anchor(hrefOf(section, name, values), title);

/** @type {(text: string) => string} */
function decoded(text) {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}

/** @type {() => {section: string, name: string | null, values: Record<string, string>}} */
export function currentAddress() {
  const [, section, name, query] = location.hash.match(/^#?([^/?]*)(?:\/([^?]*))?(?:\?(.*))?$/) ?? [];
  return { section, name: name === undefined ? null : decoded(name), values: Object.fromEntries(new URLSearchParams(query)) };
}

/** Changes parameters without opening the page again. @type {(changes: Values) => void} */
export function changeAddress(changes) {
  const { section, name, values } = currentAddress();
  history.replaceState(null, '', hrefOf(section, name, { ...values, ...changes }));
}

/**
 * Links to the parts of a page, and the part that the address names. The first is the default.
 * @type {(parts: Record<string, () => import('./parts.js').Child>) => import('./parts.js').Children}
 */
export function tabs(parts) {
  const { section, name, values } = currentAddress();
  const titles = Object.keys(parts);
  const chosen = titles.find((title) => title.toLowerCase() === values.tab) ?? titles[0];
  const links = titles.map((title) => {
    const tab = anchor(hrefOf(section, name, { tab: title !== titles[0] && title.toLowerCase() }), title);
    tab.ariaCurrent = String(title === chosen);
    return tab;
  });
  return [el('nav.tabs', links), parts[chosen]()];
}
