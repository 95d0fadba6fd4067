// The rules that watch groups.

import { get } from "../../core/api.js";
import { h } from "../../core/dom.js";
import { bytes, count, duration } from "../../core/format.js";
import { integer, list } from "../../core/input.js";
import { change } from "../../ui/change.js";
import { live } from "../../ui/live.js";
import { empty } from "../../ui/states.js";
import { localPage, pagedTable, searchField, toolbar } from "../../ui/table.js";
import { badge, button, groupLink, iconButton, muted, name, status } from "../../ui/widgets.js";

/** @type {[string, string][]} */
const MEASURES = [
  ["records", "Lag in records"],
  ["bytes", "Lag in bytes"],
  ["seconds", "Lag in seconds"],
  ["stalled", "The group is stalled"],
  ["expiring", "Records will expire unread"],
];

/** @param {string} [group] */
export function addRule(group) {
  const hasThreshold = (/** @type {Values} */ { measure }) => measure !== "stalled" && measure !== "expiring";
  change({
    title: "Add an alert rule",
    fields: [
      { name: "name", label: "Name", required: true },
      {
        name: "match",
        label: "Watch",
        options: [["group", "One group"], ["group_prefix", "Groups with a prefix"]],
        short: true,
      },
      { name: "group", label: "Group", value: group, short: true },
      { name: "topic", label: "Topic", placeholder: "All", short: true },
      { name: "measure", label: "Measure", options: MEASURES, short: true },
      { name: "threshold", label: "Threshold", type: "integer", required: true, short: true, when: hasThreshold },
      { name: "seconds", label: "For seconds", type: "integer", value: "300", short: true, when: hasThreshold },
      {
        name: "stalled",
        label: "For seconds",
        type: "integer",
        value: "300",
        short: true,
        when: ({ measure }) => measure === "stalled",
      },
      {
        name: "expiring",
        label: "Within seconds",
        type: "integer",
        value: "3600",
        short: true,
        when: ({ measure }) => measure === "expiring",
      },
      { name: "severity", label: "Severity", options: [["warning", "Warning"], ["critical", "Critical"]], short: true },
      { name: "receivers", label: "Receivers", placeholder: "The default ones", short: true },
    ],
    submit: "Add rule",
    call: ({ name, match, group, topic, measure, threshold, seconds, stalled, expiring, severity, receivers }) => ({
      method: "POST",
      path: "alerts/rules",
      body: {
        name,
        [match]: group,
        topic: topic || undefined,
        measure,
        threshold: (threshold || stalled || expiring).trim() || undefined,
        for_seconds: integer(seconds),
        severity,
        receivers: list(receivers),
      },
    }),
    done: (_, { name }) => `Added the rule ${name}.`,
  });
}

/** @param {string} rule */
function deleteRule(rule) {
  change({
    title: `Delete ${rule}`,
    text: "The rule's alerts end, and its groups are not watched any more.",
    submit: "Delete rule",
    destructive: true,
    call: () => ({ method: "DELETE", path: "alerts/rules", query: { name: rule } }),
    done: () => `Deleted the rule ${rule}.`,
  });
}

/** @param {API.AlertRule} rule */
function condition({ measure, threshold, for_seconds }) {
  const text = {
    records: `Lag above ${count(threshold)} records`,
    bytes: `Lag above ${bytes(threshold)}`,
    seconds: `Lag above ${duration(threshold)}`,
    stalled: `Stalled for ${duration(threshold ?? 300)}`,
    expiring: `Records expire unread within ${duration(threshold ?? 3600)}`,
  }[measure];
  return [text, for_seconds > 0 && muted(`, after ${duration(for_seconds)}`)];
}

/** @type {Column<API.AlertRule>[]} */
const columns = [
  { title: "Rule", kind: "text", cell: (rule) => rule.name },
  {
    title: "State",
    cell: ({ firing, severity }) =>
      firing > 0 ? badge(`${firing} firing`, severity === "critical" ? "bad" : "warn") : status("Quiet", "good"),
  },
  {
    title: "Group",
    kind: "text",
    cell: ({ group, group_prefix, topic }) => [
      typeof group === "string" ? groupLink(group) : [name(group_prefix ?? ""), " ", badge("Prefix")],
      topic && muted(` on ${topic}`),
    ],
  },
  { title: "Condition", kind: "text", minor: true, cell: condition },
  {
    title: "Receivers",
    kind: "text",
    minor: true,
    cell: ({ receivers, default_receivers }) =>
      receivers.length > 0
        ? receivers.map((receiver) => badge(receiver))
        : muted(default_receivers ? "The default ones" : "None"),
  },
  {
    title: "Actions",
    kind: "actions",
    cell: (rule) => iconButton("trash", `Delete ${rule.name}`, () => deleteRule(rule.name)),
  },
];

/** @param {View} view */
export function rulesTab(view) {
  return [
    toolbar(
      searchField(view, "Filter rules"),
      h("div.actions", button("Add rule", () => addRule(), { icon: "plus", kind: "primary" })),
    ),
    live(view, () => get("alerts/rules"), ({ data }) => {
      const page = localPage(view, data, (rule) => [rule.name, rule.group, rule.group_prefix, rule.topic].join(" "));
      return pagedTable(
        view,
        "rules",
        page,
        columns,
        empty("No rules", "A rule fires when a group lags, stalls, or is about to lose records."),
      );
    }),
  ];
}
