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

/** The main action of a page. @type {Button} */
export const addButton = (label, onclick) => button(label, onclick, { icon: "plus", kind: "primary" });

/** @type {Button} */
export const smallButton = (label, onclick) => button(label, onclick, { kind: "small" });

/** @type {Button} */
export const linkButton = (label, onclick) => h("button.link", { type: "button", onclick }, label);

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

/** @param {Child} text @param {string} path @param {Query} [query] */
export const link = (text, path, query) => h("a", { href: href(path, query) }, text);

/** @param {Child} text @param {string} topic @param {number} partition @param {Figure} at */
export const recordLink = (text, topic, partition, at) =>
  link(text, "topic", { name: topic, partitions: partition, from: "offset", at });

/** @param {string} topic */
export const topicLink = (topic) => h("a", { href: href("topic", { name: topic }), title: topic }, topic);

/** @param {string} id */
export const groupLink = (id) => h("a", { href: href("group", { id }), title: id }, name(id));

/** @param {number | null} id */
export const brokerLink = (id) => id === null ? MISSING : link(`Broker ${id}`, "broker", { id });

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

/** @type {typeof facts} */
export const knownFacts = (entries) => facts(entries.filter(([, value]) => [value].flat().some(Boolean)));

/** @param {string} title @param {Child} aside Actions or a note beside the title. @param {Child[]} content */
export function card(title, aside, ...content) {
  return h("section.card", h("header", h("h2", title), h("div.actions", aside)), content);
}

/** @param {Tone} tone @param {Child[]} content */
export function notice(tone, ...content) {
  const symbol = tone === "good" ? "check" : tone === "warn" || tone === "bad" ? "warning" : "info";
  return h("div.notice", { class: tone }, icon(symbol), h("div", content));
}

/** A notice that keeps its place while it has no text. @param {Tone} tone @param {Child} text */
export const noticeSlot = (tone, text) => h("div.slot", text && notice(tone, text));

/** Says whose figures a list lacks. @param {number[] | undefined} ids */
export function missingBrokers(ids = []) {
  const who = `${ids.length === 1 ? "Broker" : "Brokers"} ${ids.join(", ")}`;
  return noticeSlot("warn", ids.length > 0 && `${who} did not answer, so this list is incomplete.`);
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
      h("div.trail", parent && [link(parent[1], parent[0]), icon("right")], h("h1", title)),
      text && h("p", text),
    ),
    h("div.actions", actions),
  );
}

/**
 * Tabs, each with a URL of its own, and the content of the selected one.
 * @param {View} view @param {string} path @param {Query} query What identifies the page.
 * @param {Tab[]} all
 */
export function tabs(view, path, query, all) {
  const selected = all.find(([id]) => id === view.get("tab")) ?? all[0];
  const links = all.map(([id, title], index) => {
    const url = href(path, { ...query, tab: index === 0 ? null : id });
    return h("a", { href: url, "aria-current": id === selected[0] && "page" }, title);
  });
  return [h("nav.tabs", { "aria-label": "Sections of this page" }, links), selected[2](view)];
}
