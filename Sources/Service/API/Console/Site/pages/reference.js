// The API's reference, drawn from the node's own OpenAPI description.

import { get } from "../core/api.js";
import { curl } from "../core/curl.js";
import { download, fill, h } from "../core/dom.js";
import { plural } from "../core/format.js";
import { copyable } from "../ui/dialog.js";
import { live } from "../ui/live.js";
import { empty } from "../ui/states.js";
import { choice, column, searchField, tableCard, textColumn, toolbar } from "../ui/table.js";
import { badge, button, card, heading, mono, muted } from "../ui/widgets.js";

/** Members of members are listed to this depth. */
const DEPTH_MAX = 3;

/** @type {Record<Call["method"], Tone>} */
const TONES = { GET: "info", POST: "good", PUT: "warn", PATCH: "warn", DELETE: "bad" };

/** Follows references, and leaves out the alternative null. @param {Pick<Description, "components">} description @returns {Resolve} */
function resolver({ components }) {
  return (schema) => {
    const inner = schema.$ref
      ? components.schemas[schema.$ref.replace(/.*\//, "")]
      : (schema.anyOf ?? schema.oneOf ?? schema.allOf)?.[0];
    return inner ? resolver({ components })(inner) : schema;
  };
}

/** @param {Schema} schema @param {Resolve} resolve @returns {string} */
function typeName(schema, resolve) {
  const { type = "any", format, items, enum: cases } = resolve(schema);
  if (items) return `list of ${typeName(items, resolve)}`;
  return cases ? cases.map(String).join(" | ") : [type].flat().join(" | ") + (format ? ` (${format})` : "");
}

/** @param {Schema} schema @param {Resolve} resolve @param {string[]} parents @returns {Member[]} */
function members(schema, resolve, parents = []) {
  const { items, properties = {}, required = [] } = resolve(schema);
  if (items) return members(items, resolve, parents);
  return parents.length === DEPTH_MAX ? [] : Object.entries(properties).flatMap(([name, member]) => [
    {
      name: [...parents, name].join("."),
      schema: member,
      isRequired: required.includes(name),
      description: member.description,
    },
    ...members(member, resolve, [...parents, name]),
  ]);
}

/** The smallest value with the shape of a schema. @param {Schema} schema @param {Resolve} resolve @returns {unknown} */
function example(schema, resolve) {
  const { type, items, properties, required = [], enum: cases } = resolve(schema);
  if (items) return [example(items, resolve)];
  if (properties) return Object.fromEntries(required.map((name) => [name, example(properties[name], resolve)]));
  /** @type {Record<string, unknown>} */
  const plain = { integer: 0, number: 0, boolean: false, object: {} };
  return cases?.[0] ?? plain[String([type].flat()[0])] ?? "";
}

/** @param {Route} route @param {Resolve} resolve */
function details({ method, path, operation }, resolve) {
  const schemaOf = (/** @type {Message | undefined} */ message) => Object.values(message?.content ?? {})[0]?.schema;
  /** @param {string} title @param {Member[]} rows @param {boolean} isInput */
  const section = (title, rows, isInput) =>
    rows.length > 0 && tableCard(title, null, rows, [
      column("Name", (row) => [mono(row.name), isInput && row.isRequired && badge("Required")]),
      textColumn("Type", (row) => muted(typeName(row.schema, resolve))),
      textColumn("Description", (row) => row.description),
    ]);
  const parameters = operation.parameters ?? [];
  const needed = parameters.filter((one) => one.required && one.in === "query");
  const query = Object.fromEntries(needed.map(({ name }) => [name, name.toUpperCase()]));
  const body = schemaOf(operation.requestBody);
  const filled = path.replace(/\{(\w+)\}/g, (_, name) => name.toUpperCase());
  return [
    operation.description && h("p", operation.description),
    copyable(curl({ method, path: filled, query, body: body && example(body, resolve) }), "the curl command"),
    section(
      "Parameters",
      parameters.map((one) => ({ ...one, schema: one.schema ?? {}, isRequired: one.required === true })),
      true,
    ),
    body && section("Body", members(body, resolve), true),
    Object.entries(operation.responses).filter(([status]) => status.startsWith("2")).map(([status, message]) =>
      section(`Response ${status}`, members(schemaOf(message) ?? {}, resolve), false) ||
      h("p.muted", `Response ${status}: ${message.description}`)
    ),
  ];
}

/** Builds the details only when the user opens them. @param {Route} route @param {Resolve} resolve */
function entry(route, resolve) {
  const { method, path, operation } = route;
  const ontoggle = (/** @type {Event} */ { currentTarget }) => {
    const body = /** @type {Element} */ (currentTarget).lastElementChild;
    if (body) fill(body, details(route, resolve));
  };
  return h(
    "details.operation",
    { ontoggle },
    h("summary", badge(method, TONES[method]), mono(path), muted(operation.summary)),
    h("div.body"),
  );
}

/** @param {View} view @param {Description} description */
function routes(view, description) {
  const search = view.get("search").toLowerCase();
  const found = Object.entries(description.paths).flatMap(([path, operations]) =>
    Object.entries(operations).map(([method, operation]) => /** @type {Route} */ ({
      method: method.toUpperCase(),
      path,
      operation,
    }))
  ).filter(({ method, path, operation }) =>
    path.startsWith(`/${view.get("api") || "apus"}/`) &&
    `${method} ${path} ${operation.summary}`.toLowerCase().includes(search)
  );
  const tagOf = (/** @type {Route} */ { operation }) => operation.tags?.[0] ?? "Other";
  if (found.length === 0) return h("div.card", empty("No routes match"));
  return [...new Set(found.map(tagOf))].map((tag) => {
    const tagged = found.filter((route) => tagOf(route) === tag);
    return card(tag, plural(tagged.length, "route"), tagged.map((route) => entry(route, resolver(description))));
  });
}

/** @param {View} view */
export function referencePage(view) {
  /** @type {Description | undefined} */
  let description;
  const save = () => description && download("openapi.json", JSON.stringify(description, null, 2));
  const load = async () => description ??= /** @type {Description} */ (await get("openapi.json"));
  const list = live(view, load, (loaded) => routes(view, loaded), {
    seconds: 0,
  });
  view.onRefresh(() => list.querySelectorAll("[open]").forEach((open) => open.removeAttribute("open")));
  return [
    heading("API reference", {
      text: "The console uses only these routes.",
      actions: button("OpenAPI", save, { icon: "download" }),
    }),
    toolbar(
      searchField(view, "Filter routes"),
      choice(view, "api", "API", [["", "/apus/v1"], ["v3", "Confluent REST v3"], ["connect", "Kafka Connect"]]),
    ),
    list,
  ];
}
