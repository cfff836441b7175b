// Finds its way in JSON as text, because JSON.parse() would round numbers of 64 bits and decimals, and lose a name that is repeated.

/** @typedef {(string | number)[]} Path */
/** @typedef {{step: string | number, text: string}} Member */

const ANY = -1; // the step [*]
const TOKEN = /"[^"\\]*(?:\\.[^"\\]*)*"|[{}[\],:]|[^\s"{}[\],:]+/g;

/** @type {(text: string) => boolean} */
export function isJson(text) {
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}

/** The other functions take valid JSON without blanks around it. @type {(text: string) => boolean} */
export const isContainer = (text) => text[0] === '{' || text[0] === '[';
/** @type {(text: string) => Iterable<RegExpMatchArray>} */
export const tokensOf = (text) => text.matchAll(TOKEN);

/** The fields of an object or the items of an array; nothing for another value. @type {(text: string) => Generator<Member>} */
export function* membersOf(text) {
  let [depth, start, index] = [0, -1, 0];
  /** @type {string | undefined} */
  let name;
  if (!isContainer(text)) return;
  for (const { 0: token, index: at = 0 } of tokensOf(text)) {
    if (token === '}' || token === ']') depth--;
    if (depth === 0 || (depth === 1 && token === ',')) {
      if (start >= 0) yield { step: name ?? index++, text: text.slice(start, at).trimEnd() };
      [start, name] = [-1, undefined];
    } else if (start < 0 && token !== ':') {
      if (text[0] === '{' && name === undefined) name = JSON.parse(token);
      else start = at;
    }
    if (isContainer(token)) depth++;
  }
}

/** Protobuf's JSON has order_id as orderId. @type {(name: string) => string} */
const camelCase = (name) => name.replace(/_+(.?)/g, (_, letter) => letter.toUpperCase());

/**
 * The values at a path, each with its own. As in the filter language, the last field of a name counts, and Protobuf's may be named as in
 * the schema.
 * @type {(text: string, path: Path, isProtobuf: boolean, at?: Path) => {path: Path, text: string}[]}
 */
export function valuesAt(text, path, isProtobuf, at = []) {
  if (at.length === path.length) return [{ path: at, text }];
  const [wanted, members] = [path[at.length], [...membersOf(text)]];
  /** @type {(name: string | number) => Member[]} */
  const named = (name) => members.filter(({ step }) => step === name).slice(-1);
  const found = wanted === ANY ? members : [...named(wanted), ...(isProtobuf ? named(camelCase(String(wanted))) : [])].slice(0, 1);
  return found.flatMap((member) => valuesAt(member.text, path, isProtobuf, [...at, member.step]));
}

/** @type {(step: string | number) => string} */
const stepText = (step) => (/^[A-Za-z_]\w*$/.test(String(step)) ? `.${step}` : `[${step === ANY ? '*' : JSON.stringify(step)}]`);
/** As the filter language writes it: value.items[0]["unit price"]. @type {(path: Path) => string} */
export const pathText = ([root, ...steps]) => root + steps.map(stepText).join('');

/** What stands between brackets, as JSON. @type {(text: string) => string} */
function bracketJson(text) {
  if (text[0] !== "'") return text === '*' ? String(ANY) : text;
  return `"${text.slice(1, -1).replace(/\\.|"/g, (sign) => ({ "\\'": "'", '"': '\\"' })[sign] ?? sign)}"`;
}

/** Reads paths with commas between them. Throws if the text is something else. @type {(text: string) => Path[]} */
export function parsePaths(text) {
  const step = /\s*(?:(?:^|,)\s*(key|value|header)s?\b|\.([^\s.,[\]"]+)|\[\s*(\d+|\*|"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*')\s*\]|,?\s*$)/iy;
  /** @type {Path[]} */
  const paths = [];
  for (let at = 0; at < text.length; at = step.lastIndex) {
    const [found, root, name, bracket] = step.exec(text) ?? [];
    if (root) paths.push([root.toLowerCase()]);
    else if (!found || paths.length === 0 || (bracket && !isJson(bracketJson(bracket))))
      throw new Error(`“${text.slice(at).replace(/^[\s,]+/, '')}” is not a field such as value.status, key.id or header.source.`);
    else if (name || bracket) paths[paths.length - 1].push(name ?? JSON.parse(bracketJson(bracket)));
  }
  return paths;
}
