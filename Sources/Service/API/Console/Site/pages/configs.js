// The configs of a topic, a broker or a group.

import { get } from "../core/api.js";
import { h, patch } from "../core/dom.js";
import { words } from "../core/format.js";
import { may, rightsOn } from "../core/rights.js";
import { readable, unitOf } from "../core/units.js";
import { change } from "../ui/change.js";
import { live } from "../ui/live.js";
import { empty } from "../ui/states.js";
import {
  actionsColumn,
  choice,
  column,
  localPage,
  minor,
  pagedTable,
  searchField,
  textColumn,
  toolbar,
} from "../ui/table.js";
import { badge, button, iconButton, mono, muted } from "../ui/widgets.js";
import { losses } from "./topics/losses.js";

/** @param {ConfigOwner} owner @param {API.Config} [config] */
function setConfig(owner, config) {
  change({
    title: config ? config.name : "Set a config",
    text: config?.documentation,
    fields: [
      { name: "name", label: "Name", required: true, when: () => !config },
      {
        name: "value",
        label: "Value",
        type: config?.sensitive ? "password" : "text",
        value: config?.value ?? "",
        unit: config ? unitOf(config.name) : ({ name }) => unitOf(name),
      },
    ],
    submit: "Save",
    warnings: ({ name, value }) => losses(owner, config?.name ?? name, value),
    call: ({ name, value }) => ({
      method: "PATCH",
      path: "configs",
      query: owner,
      body: { set: { [config?.name ?? name]: value } },
    }),
    done: (_, { name }) => `Changed ${config?.name ?? name}.`,
  });
}

/** @param {ConfigOwner} owner @param {API.Config} config */
function resetConfig(owner, { name }) {
  change({
    title: `Reset ${name}`,
    text: "This removes the value that is set here. The default applies again.",
    submit: "Reset",
    destructive: true,
    warnings: () => losses(owner, name, null),
    call: () => ({ method: "PATCH", path: "configs", query: owner, body: { delete: [name] } }),
    done: () => `Reset ${name}.`,
  });
}

/** The value as it is, and with its unit. @param {API.Config} config */
function shownValue({ name, value, sensitive }) {
  if (value === null || value === "") return muted(sensitive ? "hidden" : value === null ? "not set" : "empty");
  const gloss = readable(value, unitOf(name));
  return [mono(value), gloss && muted(` · ${gloss}`)];
}

/** @param {ConfigOwner} owner */
async function mayChange({ type, name }) {
  if (type === "topic" || type === "group") return (await rightsOn(type.toUpperCase(), name))("ALTER_CONFIGS");
  return may.onCluster("ALTER_CONFIGS");
}

/** @param {View} view @param {ConfigOwner} owner */
export function configsTab(view, owner) {
  const actions = h("div.actions");
  let isEditable = false;

  async function load() {
    const [configs, isAllowed] = await Promise.all([get("configs", owner), mayChange(owner)]);
    isEditable = isAllowed;
    patch(actions, isEditable && button("Set config", () => setConfig(owner), { icon: "plus" }));
    return configs;
  }

  /** @type {Column<API.Config>[]} */
  const columns = [
    textColumn("Name", ({ name, documentation }) => h("span", { title: documentation }, name)),
    textColumn("Value", shownValue),
    minor(column("Source", ({ own, source }) => own ? badge(words(source), "info") : muted(words(source)))),
    actionsColumn((config) =>
      isEditable && [
        config.own && iconButton("undo", `Reset ${config.name}`, () => resetConfig(owner, config)),
        !config.read_only && iconButton("edit", `Edit ${config.name}`, () => setConfig(owner, config)),
      ]
    ),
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
      actions,
    ),
    live(view, load, render),
  ];
}
