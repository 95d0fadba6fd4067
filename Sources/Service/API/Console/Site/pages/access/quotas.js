// The limits of users, client ids and addresses.

import { get } from "../../core/api.js";
import { byteRate, MISSING, rate } from "../../core/format.js";
import { may } from "../../core/rights.js";
import { unitOf } from "../../core/units.js";
import { change } from "../../ui/change.js";
import { empty } from "../../ui/states.js";
import { actionsColumn, listTab, textColumn } from "../../ui/table.js";
import { addButton, badge, iconButton, muted, name } from "../../ui/widgets.js";

/** @type {[key: "user" | "client_id" | "ip", label: string][]} */
const ENTITIES = [["user", "User"], ["client_id", "Client id"], ["ip", "Address"]];

/** @type {[key: string, title: string, label: string, format: (value: number) => string][]} */
const LIMITS = [
  ["producer_byte_rate", "Produce", "Produced bytes per second", byteRate],
  ["consumer_byte_rate", "Fetch", "Fetched bytes per second", byteRate],
  ["request_percentage", "Request time", "Percent of a thread", (value) => `${value}%`],
  ["controller_mutation_rate", "Partition changes", "Partition changes per second", rate],
  ["connection_creation_rate", "New connections", "Connections per second", rate],
];

/** What a quota applies to, as members of a request. @param {API.Quota} quota */
const entityOf = ({ user, client_id, ip, defaults }) => ({
  user: user ?? undefined,
  client_id: client_id ?? undefined,
  ip: ip ?? undefined,
  defaults,
});

/** @param {API.Quota} quota */
function subject(quota) {
  const parts = ENTITIES.filter(([key]) => quota[key] !== null || quota.defaults.includes(key));
  return parts.map((
    [key, label],
  ) => [muted(`${label} `), quota[key] === null ? badge("Default") : name(quota[key]), " "]);
}

/** @param {API.Quota} [quota] */
function setQuota(quota) {
  const kinds = (/** @type {Values} */ values) =>
    quota ? (quota.ip !== null || quota.defaults.includes("ip") ? ["ip"] : []) : values.kind.split(" ");
  /** @type {Field[]} */
  const who = quota ? [] : [
    {
      name: "kind",
      label: "Applies to",
      options: [["user", "A user"], ["client_id", "A client id"], ["user client_id", "A client id of a user"], [
        "ip",
        "An address",
      ]],
    },
    ...ENTITIES.map(([key, label]) => ({
      name: key,
      label,
      short: true,
      hint: "Empty sets the default for all.",
      when: (/** @type {Values} */ values) => kinds(values).includes(key),
    })),
  ];
  const limits = LIMITS.map(([key, , label]) => ({
    name: key,
    label,
    placeholder: "No limit",
    unit: unitOf(key),
    half: true,
    value: String(quota?.values[key] ?? ""),
    when: (/** @type {Values} */ values) => kinds(values).includes("ip") === (key === "connection_creation_rate"),
  }));
  change({
    title: quota ? "Edit the quota" : "Add a quota",
    text: quota && subject(quota),
    fields: [...who, ...limits],
    submit: "Save",
    call(values) {
      const named = Object.fromEntries(kinds(values).map((key) => [key, values[key] || undefined]));
      const entity = quota ? entityOf(quota) : { ...named, defaults: kinds(values).filter((key) => !values[key]) };
      const touched = LIMITS.map(([key]) => key).filter((key) =>
        values[key].trim() !== "" || key in (quota?.values ?? {})
      );
      const number = (/** @type {string} */ text) =>
        text.trim() === "" ? null : Number.isFinite(Number(text)) ? Number(text) : text;
      const body = { ...entity, values: Object.fromEntries(touched.map((key) => [key, number(values[key])])) };
      return { method: "PATCH", path: "quotas", body };
    },
    done: () => "Saved the quota.",
  });
}

/** @param {API.Quota} quota */
function deleteQuota(quota) {
  const values = Object.fromEntries(Object.keys(quota.values).map((key) => [key, null]));
  change({
    title: "Delete the quota",
    text: ["This removes all limits of: ", subject(quota)],
    submit: "Delete quota",
    destructive: true,
    call: () => ({ method: "PATCH", path: "quotas", body: { ...entityOf(quota), values } }),
    done: () => "Deleted the quota.",
  });
}

/** @type {Column<API.Quota>[]} */
const columns = [
  textColumn("Applies to", subject),
  ...LIMITS.map(([key, title, , format], index) => /** @type {Column<API.Quota>} */ ({
    title,
    kind: "number",
    minor: index > 1,
    cell: ({ values }) => key in values ? format(values[key]) : muted(MISSING),
  })),
  actionsColumn((quota) =>
    may.onCluster("ALTER_CONFIGS") && [
      iconButton("edit", "Edit this quota", () => setQuota(quota)),
      iconButton("trash", "Delete this quota", () => deleteQuota(quota)),
    ]
  ),
];

/** @param {View} view */
export function quotasTab(view) {
  const load = () => get("quotas");
  const add = may.onCluster("ALTER_CONFIGS") && addButton("Add quota", () => setQuota());
  const none = () => empty("No quotas", "A quota limits one user, client id or address on each broker.");
  return listTab(
    view,
    "quotas",
    load,
    columns,
    none,
    add,
    ({ user, client_id, ip }) => [user, client_id, ip].join(" "),
  );
}
