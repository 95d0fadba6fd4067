// The text of a schema, and its differences from another.

import { h } from "../../core/dom.js";
import { indented } from "../../ui/code.js";

/** The comparison takes a step for each pair of lines. Beyond this, all between the first and last change differs. */
const PAIRS_MAX = 4_000_000;

/** The unchanged lines that stay in view on each side of a change. */
const CONTEXT = 3;

/** The lines of both texts, each after "-", "+" or a space. @param {string[]} old @param {string[]} next */
function compare(old, next) {
  let start = 0;
  while (start < old.length && old[start] === next[start]) start++;
  let end = 0;
  while (start + end < Math.min(old.length, next.length) && old.at(-1 - end) === next.at(-1 - end)) end++;
  const [left, right] = [old, next].map((lines) => lines.slice(start, lines.length - end));
  const width = right.length + 1;
  const isSmall = (left.length + 1) * width <= PAIRS_MAX;
  // For each pair of positions, the most lines that the two rests have in common.
  const common = new Uint16Array(isSmall ? (left.length + 1) * width : 0);
  for (let i = left.length - 1; isSmall && i >= 0; i--) {
    for (let j = right.length - 1; j >= 0; j--) {
      const at = i * width + j;
      common[at] = left[i] === right[j] ? common[at + width + 1] + 1 : Math.max(common[at + width], common[at + 1]);
    }
  }
  const lines = old.slice(0, start).map((line) => ` ${line}`);
  for (let i = 0, j = 0; i < left.length || j < right.length;) {
    const at = i * width + j;
    if (isSmall && left[i] === right[j]) {
      lines.push(` ${left[i++]}`);
      j++;
    } else if (i < left.length && (!isSmall || j === right.length || common[at + width] >= common[at + 1])) {
      lines.push(`-${left[i++]}`);
    } else lines.push(`+${right[j++]}`);
  }
  return lines.concat(old.slice(old.length - end).map((line) => ` ${line}`));
}

/** A run of unchanged lines, with all but its ends folded. @param {string[]} lines @param {number} head @param {number} tail */
function folded(lines, head, tail) {
  const end = lines.length - tail;
  if (end - head < 2) return lines;
  const fold = h("details", h("summary", `${end - head} unchanged lines`), lines.slice(head, end));
  return [lines.slice(0, head), fold, lines.slice(end)];
}

/** @param {string} old @param {string} next */
export function differences(old, next) {
  const lines = compare(indented(old).split("\n"), indented(next).split("\n")).map((line) => `${line}\n`);
  /** @type {Child[]} */
  const parts = [];
  let start = 0;
  for (const [index, line] of lines.entries()) {
    if (line[0] === " ") continue;
    parts.push(folded(lines.slice(start, index), start > 0 ? CONTEXT : 0, CONTEXT));
    parts.push(h(line[0] === "+" ? "ins" : "del", line));
    start = index + 1;
  }
  parts.push(folded(lines.slice(start), start > 0 ? CONTEXT : 0, 0));
  return h("div.differences.mono", { tabindex: 0, role: "group", "aria-label": "Differences" }, parts);
}
