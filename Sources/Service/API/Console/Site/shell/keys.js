// The keyboard's shortcuts.

import { h } from "../core/dom.js";
import { go } from "../core/router.js";
import { destinations } from "../pages/destinations.js";
import { openDialog } from "../ui/dialog.js";
import { openPalette } from "./palette.js";

function showKeys() {
  const keys = [
    ["Ctrl K", "Search topics, groups, pages and actions"],
    ["/", "Filter the list"],
    ["j", "Next row"],
    ["k", "Previous row"],
    ["?", "Show these keys"],
    ...destinations.map(({ key, title }) => [`g ${key}`, title]),
  ];
  const rows = keys.map(([key, text]) => [h("dt", h("kbd", key)), h("dd", text)]);
  openDialog("Keyboard", "form", h("div.body", { tabindex: 0 }, h("dl.facts", rows)));
}

/** Moves the focus to another row of the page's tables. @param {number} step */
function moveInRows(step) {
  const rows = [...document.querySelectorAll("main tbody tr:has(a, button)")];
  const next = rows[rows.findIndex((row) => row.contains(document.activeElement)) + step]?.querySelector("a, button");
  if (next instanceof HTMLElement) next.focus();
}

function focusFilter() {
  const field = document.querySelector("main input[type=search]");
  if (field instanceof HTMLElement) field.focus();
  else openPalette();
}

/** @param {EventTarget | null} except A node in the menu that stays open. */
function closeMenus(except) {
  for (const menu of document.querySelectorAll(".menu[open]")) {
    if (!(except instanceof Node && menu.contains(except))) menu.removeAttribute("open");
  }
}

export function listenToKeys() {
  /** @type {Record<string, (() => void) | undefined>} */
  const actions = { "/": focusFilter, "?": showKeys, j: () => moveInRows(1), k: () => moveInRows(-1) };
  let isGoing = false;
  addEventListener("click", ({ target }) => closeMenus(target));
  addEventListener("keydown", (event) => {
    const { key, target } = event;
    if (key === "Escape") closeMenus(null);
    if (document.querySelector("dialog[open]")) return;
    const isTyping = target instanceof Element && target.matches("input, select, textarea");
    const isPlain = !event.ctrlKey && !event.metaKey && !event.altKey && !isTyping;
    const destination = isGoing && destinations.find((one) => one.key === key);
    isGoing = isPlain && !destination && key === "g";
    const action = (event.ctrlKey || event.metaKey) && key === "k"
      ? openPalette
      : isPlain && (destination ? () => go(destination.path) : actions[key]);
    if (!action) return;
    event.preventDefault();
    action();
  });
}
