// One field that finds pages, actions, topics, groups and brokers.

import { get, optional } from "../core/api.js";
import { cluster } from "../core/cluster.js";
import { h, patch } from "../core/dom.js";
import { may, mayCreateTopics } from "../core/rights.js";
import { go } from "../core/router.js";
import { addAcl } from "../pages/access/acls.js";
import { accessTabs } from "../pages/access/page.js";
import { grantAccess } from "../pages/access/presets.js";
import { setPassword } from "../pages/access/users.js";
import { openDestinations } from "../pages/destinations.js";
import { createTopic } from "../pages/topics/actions.js";
import { modal } from "../ui/dialog.js";
import { icon } from "../ui/icons.js";
import { name } from "../ui/widgets.js";
import { toggleTheme } from "./theme.js";

const MATCHES_MAX = 6;

/** @type {(title: string, kind: string, icon: Icon, run: Entry["run"]) => Entry} */
const entry = (title, kind, icon, run) => ({ title, kind, icon, run });

/** @param {string} search @returns {Entry[]} */
function localEntries(search) {
  const brokers = search === "" ? [] : cluster.overview?.brokers ?? [];
  return [
    ...openDestinations().map((page) => entry(page.title, "Page", page.icon, () => go(page.path))),
    ...accessTabs().map(([tab, title]) => entry(title, "Page", "access", () => go("access", { tab }))),
    mayCreateTopics() && entry("Create a topic", "Action", "plus", createTopic),
    may.onCluster("ALTER") && entry("Add a user", "Action", "plus", () => setPassword()),
    may.onCluster("ALTER") && entry("Grant access", "Action", "plus", () => grantAccess()),
    may.onCluster("ALTER") && entry("Add an ACL", "Action", "plus", () => addAcl()),
    entry("Switch between light and dark", "Action", "theme", toggleTheme),
    ...brokers.map(({ id }) => entry(`Broker ${id}`, "Broker", "brokers", () => go("broker", { id }))),
  ].filter((one) => one !== false).filter(({ title }) => title.toLowerCase().includes(search.toLowerCase()));
}

/** @param {string} search @returns {Promise<Entry[]>} */
async function remoteEntries(search) {
  const query = { search, limit: MATCHES_MAX };
  const [topics, groups] = await Promise.all([optional(get("topics", query)), optional(get("groups", query))]);
  return [
    ...(topics?.data ?? []).map(({ name }) => entry(name, "Topic", "topics", () => go("topic", { name }))),
    ...(groups?.data ?? []).map(({ id }) => entry(name(id), "Group", "groups", () => go("group", { id }))),
  ];
}

export function openPalette() {
  let entries = localEntries("");
  let selected = 0;
  let searching = Promise.resolve();

  /** @param {Entry | undefined} entry */
  function run(entry) {
    if (!entry || !dialog.open) return;
    dialog.close();
    entry.run();
  }

  function show() {
    const options = entries.map((entry, index) => {
      const state = { role: "option", id: `entry-${index}`, "aria-selected": String(index === selected) };
      return h(
        "div",
        state,
        { onclick: () => run(entry) },
        icon(entry.icon),
        h("span", entry.title),
        h("small", entry.kind),
      );
    });
    patch(list, options);
    field.setAttribute("aria-activedescendant", entries.length > 0 ? `entry-${selected}` : "");
    list.children[selected]?.scrollIntoView({ block: "nearest" });
  }

  async function search() {
    const text = field.value;
    [entries, selected] = [localEntries(text.trim()), 0];
    show();
    const found = text.trim() === "" ? [] : await remoteEntries(text.trim());
    if (field.value !== text) return;
    const rank = (/** @type {Entry} */ { title }) => title.toLowerCase().startsWith(text.trim().toLowerCase()) ? 0 : 1;
    entries = [...localEntries(text.trim()), ...found].sort((a, b) => rank(a) - rank(b));
    show();
  }

  /** @param {KeyboardEvent} event */
  function onkeydown(event) {
    if (event.isComposing) return;
    if (event.key === "Enter") {
      // A fast typist presses Enter before the names have arrived.
      (selected > 0 ? Promise.resolve() : searching).then(() => run(entries[selected]));
    } else if (event.key === "ArrowDown" || event.key === "ArrowUp") {
      selected = (selected + (event.key === "ArrowDown" ? 1 : entries.length - 1)) % entries.length || 0;
      show();
    } else {
      return;
    }
    event.preventDefault();
  }

  const label = "Search topics, groups, pages and actions";
  const list = h("div", { role: "listbox", id: "entries", "aria-label": "Results", tabindex: 0 });
  const field = h(
    "input",
    { role: "combobox", "aria-expanded": "true", "aria-controls": "entries", "aria-label": label, placeholder: label },
    { spellcheck: "false", autocomplete: "off", oninput: () => searching = search(), onkeydown },
  );
  const hints = h("footer", h("kbd", "↑↓"), "select", h("kbd", "Enter"), "open", h("kbd", "?"), "on a page: all keys");
  const dialog = modal("Search", "palette", h("header", icon("search"), field), list, hints);
  dialog.addEventListener("click", ({ target }) => target === dialog && dialog.close());
  show();
}
