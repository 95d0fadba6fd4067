// The cluster's reserved rates and ceilings, and the schedules that raise them.

import { get } from "../core/api.js";
import { h } from "../core/dom.js";
import { byteRate, duration, words } from "../core/format.js";
import { integer } from "../core/input.js";
import { may } from "../core/rights.js";
import { inUnit } from "../core/units.js";
import { zoneName } from "../core/zone.js";
import { change, deletion, post } from "../ui/change.js";
import { live } from "../ui/live.js";
import { empty } from "../ui/states.js";
import { actionsColumn, column, minor, numberColumn, table, textColumn } from "../ui/table.js";
import { badge, button, card, facts, heading, iconButton, muted, relative } from "../ui/widgets.js";

/** @type {Choices} */
const RATES = [
  ["produce_reserved", "Produce: reserved MB/s"],
  ["produce_ceiling", "Produce: ceiling in MB/s"],
  ["fetch_reserved", "Fetch: reserved MB/s"],
  ["fetch_ceiling", "Fetch: ceiling in MB/s"],
];

/** Megabytes, or a rate with a unit, as bytes. Undefined for an empty field. @param {string} text */
function megabytes(text) {
  if (text.trim() === "") return undefined;
  return Number.isFinite(Number(text))
    ? String(Math.round(Number(text) * 1e6))
    : inUnit(text, "bytes per second") ?? text;
}

/** The body that sets the filled fields, and removes those with "none". @param {Values} values */
function limits(values) {
  const filled = Object.entries(values).filter(([, text]) => text.trim() !== "");
  const unset = filled.filter(([, text]) => text.trim().toLowerCase() === "none").map(([name]) => name);
  const set = filled.filter(([name]) => !unset.includes(name));
  return {
    ...Object.fromEntries(set.map(([name, text]) => [name, name === "edition" ? text : megabytes(text)])),
    unset: unset.length > 0 ? unset : undefined,
  };
}

function setLimits() {
  /** @type {Choices} */
  const editions = [["", "Unchanged"], ["basic", "Basic"], ["standard", "Standard"], ["professional", "Professional"], [
    "none",
    "None",
  ]];
  change({
    title: "Set the throughput",
    text: 'Clients are throttled at the ceiling. An empty field changes nothing, and "none" removes a value.',
    fields: [
      {
        name: "edition",
        label: "Edition",
        options: editions,
        hint: "It sets the availability target, and the ceiling unless you set one.",
      },
      ...RATES.map(([name, label]) => ({ name, label, placeholder: "Unchanged", half: true })),
    ],
    submit: "Save",
    call: (values) => ({ method: "PATCH", path: "throughput", body: limits(values) }),
    done: () => "Set the throughput.",
  });
}

function addSchedule() {
  change({
    title: "Add a schedule",
    text: "While it runs, it raises the reserved rates.",
    fields: [
      { name: "name", label: "Name", required: true },
      {
        name: "on",
        label: "On",
        value: "daily",
        required: true,
        hint: "daily, weekdays such as mon+fri or mon-fri, or a date such as 2026-11-27.",
      },
      { name: "at", label: "Starts at", type: "time", required: true, short: true },
      { name: "minutes", label: "Minutes", type: "integer", value: "60", required: true, short: true },
      { name: "zone", label: "Time zone", value: zoneName(), short: true },
      { name: "produce", label: "Produce MB/s", short: true },
      { name: "fetch", label: "Fetch MB/s", short: true },
    ],
    submit: "Add schedule",
    call: ({ minutes, produce, fetch, ...texts }) =>
      post("throughput/schedules", {
        ...texts,
        minutes: integer(minutes),
        produce: megabytes(produce),
        fetch: megabytes(fetch),
      }),
    done: (_, { name }) => `Added the schedule ${name}.`,
  });
}

const deleteSchedule = deletion(
  "schedule",
  "throughput/schedules",
  "If the schedule is running, the reserved rates fall at once.",
);

/** A bar up to the ceiling, with a mark at the reserved rate. @param {string} title @param {API.ThroughputLimit} limit */
function gauge(title, { reserved, ceiling, schedule, used }) {
  if (reserved === null && ceiling === null) {
    return card(title, null, empty("Not limited", "There is no reserved rate and no ceiling."));
  }
  const top = Math.max(Number(reserved), Number(ceiling), Number(used));
  const isElastic = reserved !== null && Number(used) > Number(reserved);
  const shares = { "--fill": (Number(used) / top).toFixed(3), "--mark": (Number(reserved) / top).toFixed(3) };
  return card(
    title,
    isElastic && badge("Elastic", "warn"),
    h(
      "div.body",
      h("div.gauge", shares, { class: isElastic ? "warn" : "info" }),
      facts([
        ["Used now", h("b", byteRate(used))],
        ["Reserved", [byteRate(reserved), schedule && muted(` · raised by ${schedule}`)]],
        ["Ceiling", ceiling === null ? "None" : byteRate(ceiling)],
      ]),
    ),
  );
}

/** @type {Column<API.ThroughputSchedule>[]} */
const columns = [
  textColumn("Schedule", ({ name }) => name),
  textColumn("When", (one) => [`${one.on} at ${one.at}`, muted(` ${one.zone}, for ${duration(one.minutes * 60)}`)]),
  column("Next", ({ running, starts_at }) => running ? badge("Running", "good") : relative(starts_at)),
  minor(numberColumn("Produce", ({ produce }) => byteRate(produce))),
  minor(numberColumn("Fetch", ({ fetch }) => byteRate(fetch))),
  actionsColumn(({ name }) =>
    may.onCluster("ALTER_CONFIGS") && iconButton("trash", `Delete ${name}`, () => deleteSchedule(name))
  ),
];

/** @param {View} view */
export function throughputPage(view) {
  /** @param {string | null} [edition] */
  const head = (edition) =>
    heading("Throughput", {
      text: [
        edition && `${words(edition)} edition. `,
        "Traffic between the reserved rate and the ceiling is metered as elastic.",
      ],
      actions: may.onCluster("ALTER_CONFIGS") && button("Set throughput", setLimits, { icon: "edit" }),
    });
  return live(view, () => get("throughput"), ({ edition, produce, fetch, schedules }) => [
    head(edition),
    h("div.columns", gauge("Produce", produce), gauge("Fetch", fetch)),
    card(
      "Schedules",
      may.onCluster("ALTER_CONFIGS") && button("Add schedule", addSchedule, { kind: "small", icon: "plus" }),
      schedules.length > 0
        ? table("Schedules", schedules, columns)
        : empty("No schedules", "A schedule raises the reserved rates at set times."),
    ),
  ], { head, seconds: 1 });
}
