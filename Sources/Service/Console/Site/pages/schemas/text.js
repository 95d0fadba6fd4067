// The text of a schema, and its differences from another.

import { h } from "../../core/dom.js";
import { indented } from "../../ui/code.js";

/** The comparison takes a step for each pair of lines. Beyond this, all between the first and last change differs. */
const PAIRS_MAX = 4_000_000;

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

/** @param {string} old @param {string} next */
export function differences(old, next) {
  const lines = compare(indented(old).split("\n"), indented(next).split("\n"));
  return h(
    "pre.differences",
    { tabindex: 0, role: "group", "aria-label": "Differences" },
    lines.map((line) => line[0] === " " ? `${line}\n` : h(line[0] === "+" ? "ins" : "del", `${line}\n`)),
  );
}
