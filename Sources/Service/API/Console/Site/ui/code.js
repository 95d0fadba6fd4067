// Shows JSON indented and in colours, with every number as it was written.

import { h } from "../core/dom.js";
import { tokens } from "../core/json.js";

/** Longer texts stay as they are, because each token costs an element. */
const LENGTH_MAX = 100_000;

/** Deeper levels are not indented further, or the result could grow with the square of the text. */
const DEPTH_MAX = 16;

/** @param {string} text @returns {Child} The text itself if it is not a JSON object or array. */
export function highlighted(text) {
  const all = text.length <= LENGTH_MAX && /^\s*[{[]/.test(text) && tokens(text);
  if (!all) return text;
  let depth = 0;
  const newline = () => `\n${"  ".repeat(Math.min(depth, DEPTH_MAX))}`;
  const opens = (/** @type {string} */ token) => token === "{" || token === "[";
  const closes = (/** @type {string} */ token) => token === "}" || token === "]";
  return all.map((token, index) => {
    if (opens(token)) {
      depth++;
      return closes(all[index + 1]) ? token : token + newline();
    }
    if (closes(token)) {
      depth--;
      return opens(all[index - 1]) ? token : newline() + token;
    }
    if (token === ",") return token + newline();
    if (token === ":") return ": ";
    const kind = all[index + 1] === ":" ? "key" : token.startsWith('"') ? "string" : "literal";
    return h("span", { class: `json-${kind}` }, token);
  });
}

/** With JSON indented. Other text stays as it is. @param {string} text */
export function indented(text) {
  const shown = highlighted(text);
  return typeof shown === "string" ? text : h("pre", shown).textContent ?? text;
}
