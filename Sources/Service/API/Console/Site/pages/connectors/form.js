// The form of a connector, from the definitions of its plugin.

import { optional, segment, send } from "../../core/api.js";
import { h } from "../../core/dom.js";
import { pairs } from "../../core/input.js";
import { go } from "../../core/router.js";
import { change, post } from "../../ui/change.js";
import { openDialog, withLoaded } from "../../ui/dialog.js";
import { column, table, textColumn } from "../../ui/table.js";
import { linkButton, notice } from "../../ui/widgets.js";

/** A path of Connect's own API. @param {string[]} parts The first is the cluster. */
export const pathOf = (...parts) => `/connect/${parts.map(segment).join("/")}`;

/** @template T @param {string[]} parts @returns {Promise<T>} */
export const read = (...parts) => send({ method: "GET", path: pathOf(...parts) });

/** @type {Definition[]} */
const OF_SINKS = [
  { name: "topics" },
  { name: "apus.tasks.max", documentation: "If set, the tasks scale by lag up to this number." },
  { name: "apus.tasks.min", default_value: "1" },
  { name: "apus.lag.target.seconds", default_value: "120" },
];

/** The `$` keeps a plugin's keys apart from our fields. @param {Definition} key @param {Settings} config @returns {Field} */
function fieldOf({ name, type, required, importance = "HIGH", default_value, documentation }, config) {
  const value = config[name];
  const isSecret = value === null || !value && (type === "PASSWORD" || /secret|password|jaas/i.test(name));
  return {
    name: `$${name}`,
    label: name,
    type: isSecret ? "password" : /[\r\n]/.test(value ?? "") ? "lines" : "text",
    value: value ?? "",
    placeholder: value === null ? "Hidden. Type it again if you change more than the tasks." : default_value ?? "",
    // Plugins write HTML, but also placeholders such as <topic>.
    hint: documentation?.replace(/<\/?(a|b|i|em|strong|code)( [^<>]*)?>/g, "").replace(
      /<\/?(p|br|ul|ol|li|pre) ?\/?>/g,
      " ",
    ),
    when: (values) => Boolean(required || importance === "HIGH" || name in config || values.all || values[`$${name}`]),
  };
}

/** A patch keeps what others have changed meanwhile. @param {string} path @param {Settings} old @param {Settings} body @returns {Call} */
function update(path, old, body) {
  const changed = Object.keys(body).filter((key) => body[key] !== old[key]);
  // Only PUT removes a secret.
  if (changed.some((key) => old[key] === null && body[key] === undefined)) return { method: "PUT", path, body };
  return { method: "PATCH", path, body: Object.fromEntries(changed.map((key) => [key, body[key] ?? null])) };
}

/** @param {Validation} validation */
function verdict({ configs }) {
  const errors = configs.flatMap(({ value }) => value?.errors.map((text) => h("p", `${value.name}: ${text}`)) ?? []);
  return errors.length > 0 ? notice("warn", errors) : notice("good", "The config is valid.");
}

/** @param {string} cluster @param {string} type @param {Settings} config A hidden value is null. @param {string} [name] */
async function formOf(cluster, type, config, name) {
  const plugin = [cluster, "connector-plugins", config["connector.class"] ?? "", "config"];
  const validation = pathOf(...plugin, "validate");
  /** @type {Promise<Definition[]>} */
  const defined = read(...plugin);
  const all = [
    ...await (name ? optional(defined) : defined) ?? [],
    ...type === "sink" ? OF_SINKS : [],
    ...["tasks.max", ...Object.keys(config)].map((name) => ({ name })),
  ];
  const seen = new Set(["name", "connector.class"]);
  const keys = all.filter(({ name }) => !seen.has(name) && seen.add(name));

  /** @param {Values} values */
  function configOf(values) {
    /** @type {Settings} */
    const result = { ...config, name: name ?? values.name.trim() };
    for (const { name } of keys) {
      // An untouched field keeps its value, also a hidden or empty one. A browser changes the ends of lines.
      const text = values[`$${name}`];
      if (text !== (config[name] ?? "").replace(/\r\n?/g, "\n")) result[name] = text || undefined;
    }
    for (const [key, value] of pairs(values.other)) result[key] = value ?? undefined;
    return result;
  }

  /** @type {Change<{ name: string }, Validation>} */
  const form = {
    title: name ? `Edit ${name}` : "Create a connector",
    text: config["connector.class"],
    fields: [
      { name: "name", label: "Name", required: true, when: () => !name },
      { name: "all", label: "Show all configs", type: "checkbox" },
      ...keys.map((key) => fieldOf(key, config)),
      { name: "other", label: "Other configs", type: "lines", hint: "Lines of name=value. A name alone removes it." },
    ],
    submit: "Save connector",
    preview: { call: (values) => ({ method: "PUT", path: validation, body: configOf(values) }), render: verdict },
    call(values) {
      const body = configOf(values);
      if (name) return update(pathOf(cluster, "connectors", name, "config"), config, body);
      // PUT would replace a connector of the same name.
      return post(pathOf(cluster, "connectors"), { name: body.name, config: body });
    },
    done({ name }) {
      go("connector", { cluster, name });
      return `Saved ${name}.`;
    },
  };
  return form;
}

/** @param {string} cluster @param {Connector} connector */
export function editConnector(cluster, { name, type }) {
  withLoaded(name, async () => formOf(cluster, type, await read(cluster, "connectors", name, "config"), name), change);
}

/** @param {string} cluster */
export function createConnector(cluster) {
  withLoaded("The plugins", () => read(cluster, "connector-plugins"), (/** @type {Values[]} */ plugins) => {
    const choose = (/** @type {Values} */ plugin) => () => {
      dialog.close();
      withLoaded("The plugin", () => formOf(cluster, plugin.type, { "connector.class": plugin.class }), change);
    };
    const list = table("Plugins", plugins, [
      textColumn("Plugin", (plugin) => linkButton(plugin.class, choose(plugin))),
      column("Type", ({ type }) => type),
    ]);
    const dialog = openDialog("Choose a plugin", "form", h("div.body", list));
  });
}
