// The small parts from which pages are made.

import { h } from "../core/dom.js";
import { dateTime, duration, MISSING, words } from "../core/format.js";
import { href } from "../core/router.js";
import { icon } from "./icons.js";

/**
 * @param {string} label @param {() => unknown} onclick
 * @param {{ icon?: Icon, kind?: "primary" | "danger" | "small" }} style
 */
export function button(label, onclick, style = {}) {
  return h("button.button", { type: "button", class: style.kind, onclick }, style.icon && icon(style.icon), label);
}

/** @param {Icon} name @param {string} label @param {() => unknown} onclick */
export function iconButton(name, label, onclick, disabled = false) {
  return h("button.icon-button", { type: "button", "aria-label": label, title: label, disabled, onclick }, icon(name));
}

/**
 * A button that opens a list of further actions.
 * @param {string} label @param {([string, () => unknown] | [string, () => unknown, "danger"] | false)[]} actions
 */
export function menu(label, actions) {
  const items = actions.filter((action) => action !== false).map(([text, act, kind]) => {
    const onclick = (/** @type {Event} */ event) => {
      const list = /** @type {Element} */ (event.currentTarget).closest("details");
      list?.removeAttribute("open");
      list?.querySelector("summary")?.focus();
      act();
    };
    return h("button", { type: "button", class: kind, onclick }, text);
  });
  if (items.length === 0) return null;
  return h("details.menu", h("summary.button", { "aria-label": label, title: label }, icon("more")), h("div", items));
}

/** @param {Child} text @param {Tone} tone */
export const badge = (text, tone = "plain") => h("span.badge", { class: tone }, text);

/** A state with a dot in its colour. @param {string} name @param {Tone} tone */
export const status = (name, tone) => h("span.status", { class: tone }, words(name));

/** @param {Child[]} content */
export const muted = (...content) => h("span.muted", content);

/** @param {Child[]} content */
export const mono = (...content) => h("span.mono", content);

/** A name that a user has chosen, which may be empty or blank. @param {string} text */
export const name = (text) => text === text.trim() && text !== "" ? text : JSON.stringify(text);

/** @param {string} topic */
export const topicLink = (topic) => h("a", { href: href("topic", { name: topic }), title: topic }, topic);

/** @param {string} id */
export const groupLink = (id) => h("a", { href: href("group", { id }), title: id }, name(id));

/** @param {number | null} id */
export const brokerLink = (id) => id === null ? MISSING : h("a", { href: href("broker", { id }) }, `Broker ${id}`);

/** A time as its distance from now. @param {string | null | undefined} time */
export function relative(time) {
  if (!time) return MISSING;
  const seconds = Math.round((Date.now() - Date.parse(time)) / 1000);
  const text = duration(Math.abs(seconds)).split(" ").slice(0, 2).join(" ");
  const phrase = Math.abs(seconds) < 2 ? "just now" : seconds > 0 ? `${text} ago` : `in ${text}`;
  return h("time", { datetime: time, title: dateTime(time) }, phrase);
}

/** A bar beside a figure. @param {number} fraction From 0 to 1. @param {Tone} tone */
export function meter(fraction, tone = "info") {
  return h("span.meter", { class: tone, "--fill": Math.min(1, Math.max(0, fraction || 0)).toFixed(3) });
}

/** A row of headline figures. @param {({ label: string, value: Child, note?: Child, tone?: Tone | false } | false)[]} figures */
export function stats(figures) {
  return h(
    "dl.stats",
    figures.map((one) =>
      one && h("div", h("dt", one.label), h("dd", { class: one.tone }, one.value), h("dd.note", one.note))
    ),
  );
}

/** Pairs of name and value. @param {[string, Child][]} entries */
export const facts = (entries) => h("dl.facts", entries.map(([term, value]) => [h("dt", term), h("dd", value)]));

/** @param {string} title @param {Child} aside Actions or a note beside the title. @param {Child[]} content */
export function card(title, aside, ...content) {
  return h("section.card", h("header", h("h2", title), h("div.actions", aside)), content);
}

/** @param {Tone} tone @param {Child[]} content */
export function notice(tone, ...content) {
  const symbol = tone === "good" ? "check" : tone === "warn" || tone === "bad" ? "warning" : "info";
  return h("div.notice", { class: tone }, icon(symbol), h("div", content));
}

/** Says whose figures a list lacks. @param {number[] | undefined} ids */
export function missingBrokers(ids = []) {
  const who = `${ids.length === 1 ? "Broker" : "Brokers"} ${ids.join(", ")}`;
  return h("div.slot", ids.length > 0 && notice("warn", `${who} did not answer, so this list is incomplete.`));
}

/**
 * The head of a page.
 * @param {string} title @param {{ parent?: [string, string], text?: Child, actions?: Child }} parts
 */
export function heading(title, { parent, text, actions } = {}) {
  document.title = `${title} · Apus`;
  return h(
    "header.heading",
    h(
      "div",
      h("div.trail", parent && [h("a", { href: href(parent[0]) }, parent[1]), icon("right")], h("h1", title)),
      text && h("p", text),
    ),
    h("div.actions", actions),
  );
}

/**
 * Tabs, each with a URL of its own, and the content of the selected one.
 * @param {View} view @param {string} path @param {Query} query What identifies the page.
 * @param {[id: string, title: string, render: () => Child][]} all
 */
export function tabs(view, path, query, all) {
  const selected = all.find(([id]) => id === view.get("tab")) ?? all[0];
  const links = all.map(([id, title], index) => {
    const url = href(path, { ...query, tab: index === 0 ? null : id });
    return h("a", { href: url, "aria-current": id === selected[0] && "page" }, title);
  });
  return [h("nav.tabs", { "aria-label": "Sections of this page" }, links), selected[2]()];
}
