// Modal dialogs, messages that pass, and text to copy.

import { ApiError, sendForText } from "../core/api.js";
import { download, h } from "../core/dom.js";
import { icon } from "./icons.js";
import { iconButton, notice } from "./widgets.js";

const TOAST_MS = 5000;

export const toasts = h("div.toasts", { role: "status" });

/** @param {string} text */
export function toast(text) {
  const element = h("div", icon("check"), h("span", text));
  toasts.append(element);
  setTimeout(() => element.remove(), TOAST_MS);
}

/** Opens a dialog, which Escape and a navigation close. @param {string} label @param {string} kind @param {Child[]} content */
export function modal(label, kind, ...content) {
  const dialog = h("dialog", { class: kind, "aria-label": label }, content);
  dialog.addEventListener("close", () => dialog.remove());
  document.body.append(dialog);
  dialog.showModal();
  return dialog;
}

/** Opens a dialog with a title. @param {string} title @param {"form" | "drawer"} kind @param {Child[]} content */
export function openDialog(title, kind, ...content) {
  const close = iconButton("close", "Close", () => dialog.close());
  const dialog = modal(title, kind, h("header", h("h2", title), close), content);
  return dialog;
}

/** Text with a button that copies it. @param {string} text @param {string} label @param {Child} shown */
export function copyable(text, label, shown = text) {
  const block = h("pre", { tabindex: 0, role: "group", "aria-label": label }, shown);
  // A page on plain HTTP has no clipboard, unless it comes from this machine.
  const select = () => getSelection()?.selectAllChildren(block);
  const copied = () => button.replaceChildren(icon("check"));
  const copy = () => navigator.clipboard ? navigator.clipboard.writeText(text).then(copied, select) : select();
  const button = iconButton("copy", `Copy ${label}`, copy);
  return h("div.copyable", block, button);
}

/** Offers a response as a file. A link could not carry the login. @param {string} name @param {Call} call */
export const saveResponse = (name, call) => withLoaded(name, () => sendForText(call), (text) => download(name, text));

/** Loads what a click needs, or says why it cannot. @template T @param {string} name @param {() => Promise<T>} load @param {(loaded: T) => void} use */
export async function withLoaded(name, load, use) {
  try {
    use(await load());
  } catch (error) {
    if (!(error instanceof ApiError)) throw error;
    openDialog(`${name} could not be loaded`, "form", h("div.body", notice("bad", error.message)));
  }
}
