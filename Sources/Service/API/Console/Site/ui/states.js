// What a region shows in place of its content: loading, empty, failed and denied.

import { h } from "../core/dom.js";
import { session } from "../core/session.js";
import { icon } from "./icons.js";
import { button } from "./widgets.js";

/** @param {Icon} symbol @param {string} title @param {Child} text @param {Child} [action] */
function state(symbol, title, text, action) {
  return h("div.state", { class: symbol }, icon(symbol), h("strong", title), text && h("p", text), action);
}

export function loading() {
  return h("div.skeleton", { role: "status", "aria-label": "Loading" }, Array.from({ length: 5 }, () => h("span")));
}

/** @param {string} title @param {Child} [text] @param {Child} [action] */
export const empty = (title, text, action) => state("empty", title, text, action);

/** For a list that is best when it is empty. @param {string} title @param {Child} [text] */
export const allClear = (title, text) => state("check", title, text);

/** @param {import("../core/api.js").ApiError} error @param {() => unknown} retry */
export function failure(error, retry) {
  if (error.status === 403) {
    const advice = `You are logged in as ${session()?.principal ?? "an unknown user"}. An ACL can grant this access.`;
    return state("lock", "Access denied", [error.message, h("br"), advice]);
  }
  if (error.status === 404) return state("search", "Not found", error.message);
  return state("warning", "This could not be loaded", error.message, button("Try again", retry));
}
