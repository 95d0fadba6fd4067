// Reads JSON without rounding its integers, which `JSON.parse` does above 2^53.

const TOKEN = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*|true|false|null|[{}[\],:]/g;

/** The tokens of a JSON text as they were written, or null if it is not JSON. @param {string} text */
export function tokens(text) {
  try {
    JSON.parse(text);
  } catch {
    return null;
  }
  return text.match(TOKEN);
}

/** @param {string} text Compact JSON. @returns {Tree} */
export const tree = (text) =>
  JSON.parse(
    text.replace(TOKEN, (token, at) =>
      "{}[],:".includes(token) || text[at + token.length] === ":" ? token : JSON.stringify(token)),
  );

/** The elements of the first array in a JSON text, as they were written. @param {string} text */
export function firstArray(text) {
  const all = text.match(TOKEN) ?? [""];
  /** @type {string[]} */
  const elements = [];
  let [element, depth] = ["", 0];
  for (const token of all.slice(all.indexOf("[") + 1)) {
    if (depth === 0 && (token === "," || token === "]")) {
      if (element) elements.push(element);
      if (token === "]") break;
      element = "";
      continue;
    }
    element += token;
    depth += Number(token === "{" || token === "[") - Number(token === "}" || token === "]");
  }
  return elements;
}

/** JSON that a user has typed. As a part of a body, it keeps the digits of its numbers. */
export class Verbatim {
  /** @param {string} text */
  constructor(text) {
    this.text = text;
  }
}

/** The JSON of a body. @param {unknown} body */
export function stringify(body) {
  const mark = `verbatim${Math.random()}`;
  /** @type {string[]} */
  const texts = [];
  const marked = JSON.stringify(body, (_, value) => value instanceof Verbatim && texts.push(value.text) ? mark : value);
  return marked.replaceAll(`"${mark}"`, () => texts.shift() ?? "");
}

/** Parses JSON. Integers that a number cannot hold become strings. @param {string} text @returns {unknown} */
export function parse(text) {
  const exact = (/** @type {string} */ token) =>
    /^-?\d{16,}$/.test(token) && !Number.isSafeInteger(Number(token)) ? `"${token}"` : token;
  return JSON.parse(/[:,[]\s*-?\d{16}/.test(text) ? text.replace(TOKEN, exact) : text);
}
