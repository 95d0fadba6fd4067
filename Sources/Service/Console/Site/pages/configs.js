// The configs of a topic, a broker or a group.

import { get } from "../core/api.js";
import { h } from "../core/dom.js";
import { bytes, duration, words } from "../core/format.js";
import { change } from "../ui/change.js";
import { live } from "../ui/live.js";
import { empty } from "../ui/states.js";
import { choice, localPage, pagedTable, searchField, toolbar } from "../ui/table.js";
import { badge, button, iconButton, mono, muted } from "../ui/widgets.js";

/** @typedef {{ type: string, name?: string }} Owner */

/** @param {Owner} owner @param {API.Config} [config] */
function setConfig(owner, config) {
  change({
    title: config ? config.name : "Set a config",
    text: config?.documentation,
    fields: [
      { name: "name", label: "Name", required: true, when: () => !config },
      { name: "value", label: "Value", type: config?.sensitive ? "password" : "text", value: config?.value ?? "" },
    ],
    submit: "Save",
    call: ({ name, value }) => ({
      method: "PATCH",
      path: "configs",
      query: owner,
      body: { set: { [config?.name ?? name]: value } },
    }),
    done: (_, { name }) => `Changed ${config?.name ?? name}.`,
  });
}

/** @param {Owner} owner @param {API.Config} config */
function resetConfig(owner, { name }) {
  change({
    title: `Reset ${name}`,
    text: "This removes the value that is set here. The default applies again.",
    submit: "Reset",
    destructive: true,
    call: () => ({ method: "PATCH", path: "configs", query: owner, body: { delete: [name] } }),
    done: () => `Reset ${name}.`,
  });
}

/** The value as it is, and in larger units where that helps. @param {API.Config} config */
function shownValue({ name, value, sensitive }) {
  if (value === null || value === "") return muted(sensitive ? "hidden" : value === null ? "not set" : "empty");
  const isLarge = /^\d{4,18}$/.test(value);
  const gloss = isLarge &&
    (name.endsWith(".ms") ? duration(Number(value) / 1000) : name.endsWith(".bytes") && bytes(value));
  return [mono(value), gloss && muted(` · ${gloss}`)];
}

/** @param {View} view @param {Owner} owner */
export function configsTab(view, owner) {
  /** @type {Column<API.Config>[]} */
  const columns = [
    { title: "Name", kind: "text", cell: ({ name, documentation }) => h("span", { title: documentation }, name) },
    { title: "Value", kind: "text", cell: shownValue },
    {
      title: "Source",
      minor: true,
      cell: ({ own, source }) => own ? badge(words(source), "info") : muted(words(source)),
    },
    {
      title: "Actions",
      kind: "actions",
      cell: (config) => [
        config.own && iconButton("undo", `Reset ${config.name}`, () => resetConfig(owner, config)),
        !config.read_only && iconButton("edit", `Edit ${config.name}`, () => setConfig(owner, config)),
      ],
    },
  ];

  /** @param {API.ConfigList} configs */
  function render({ data }) {
    const changed = data.filter(({ source }) => source !== "default");
    const ordered = [...changed.filter(({ own }) => own), ...changed.filter(({ own }) => !own)];
    const rows = view.get("changed") ? ordered : [...ordered, ...data.filter(({ source }) => source === "default")];
    const page = localPage(view, rows, ({ name, value }) => `${name} ${value ?? ""}`);
    return pagedTable(view, "configs", page, columns, empty("No config is set", "All configs have their defaults."));
  }

  return [
    toolbar(
      searchField(view, "Filter configs"),
      choice(view, "changed", "Configs to show", [["", "All configs"], ["true", "Not default"]]),
      h("div.actions", button("Set config", () => setConfig(owner), { icon: "plus" })),
    ),
    live(view, () => get("configs", owner), render),
  ];
}
