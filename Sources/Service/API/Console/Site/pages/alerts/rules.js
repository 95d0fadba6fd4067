// The rules that watch groups and topics.

import { h } from "../../core/dom.js";
import { bytes, duration, plural } from "../../core/format.js";
import { integer, list } from "../../core/input.js";
import { may } from "../../core/rights.js";
import { change, deletion, post } from "../../ui/change.js";
import { chosenBy } from "../../ui/form.js";
import { empty } from "../../ui/states.js";
import { actionsColumn, listTab, localPage, minor, textColumn } from "../../ui/table.js";
import { addButton, badge, groupLink, iconButton, muted, name, status, topicLink } from "../../ui/widgets.js";
import { idleReasons, loadRules, mayEnd, muteReasons } from "./reach.js";

/** @type {Choices} */
const MEASURES = [
  ["records", "Lag in records"],
  ["bytes", "Lag in bytes"],
  ["seconds", "Lag in seconds"],
  ["stalled", "The group is stalled"],
  ["expiring", "Records will expire unread"],
  ["silent", "The topic gets no records"],
];

/** @type {Record<string, Unit | undefined>} */
const UNITS = { bytes: "bytes", seconds: "seconds" };

/** @param {Values} values */
async function warnings({ match, group, topic, receivers }) {
  const scope = { group: null, group_prefix: null, [match]: group, topic: topic || null };
  const [idle, mute] = await Promise.all([idleReasons([scope]), muteReasons()]);
  const targets = { receivers: list(receivers), default_receivers: may.onCluster("ALTER_CONFIGS") };
  return [
    idle(scope) && `The rule will watch nothing for now. ${idle(scope)}`,
    mute(targets) && `The rule will tell no one. ${mute(targets)}`,
  ].filter((text) => text !== null);
}

/** @param {string} [group] */
export function addRule(group) {
  const hasThreshold = (/** @type {Values} */ { measure }) => ["records", "bytes", "seconds"].includes(measure);
  const hasGroup = (/** @type {Values} */ { measure }) => measure !== "silent";
  change({
    title: "Add an alert rule",
    fields: [
      { name: "name", label: "Name", required: true },
      {
        name: "match",
        label: "Watch",
        options: [["group", "One group"], ["group_prefix", "Groups with a prefix"]],
        short: true,
        when: hasGroup,
      },
      { name: "group", label: "Group", value: group, short: true, when: hasGroup },
      { name: "topic", label: "Topic", placeholder: "All", short: true },
      { name: "measure", label: "Measure", options: MEASURES, short: true },
      {
        name: "threshold",
        label: "Threshold",
        unit: ({ measure }) => UNITS[measure],
        required: true,
        short: true,
        when: hasThreshold,
      },
      { name: "seconds", label: "For", unit: "seconds", value: "300", short: true, when: hasThreshold },
      chosenBy("measure", { name: "stalled", label: "For", unit: "seconds", value: "300", required: false }),
      chosenBy("measure", { name: "expiring", label: "Within", unit: "seconds", value: "3600", required: false }),
      chosenBy("measure", { name: "silent", label: "For", unit: "seconds", value: "300", required: false }),
      { name: "severity", label: "Severity", options: [["warning", "Warning"], ["critical", "Critical"]], short: true },
      {
        name: "receivers",
        label: "Receivers",
        placeholder: may.onCluster("ALTER_CONFIGS") ? "The default ones" : "None",
        short: true,
      },
    ],
    submit: "Add rule",
    warnings,
    call: ({ name, match, group, topic, measure, threshold, seconds, severity, receivers, ...windows }) =>
      post("alerts/rules", {
        name,
        ...match ? { [match]: group } : {},
        topic: topic || undefined,
        measure,
        threshold: (threshold || windows[measure] || "").trim() || undefined,
        for_seconds: integer(seconds),
        severity,
        receivers: list(receivers),
      }),
    done: (_, { name }) => `Added the rule ${name}.`,
  });
}

const deleteRule = deletion("rule", "alerts/rules", "The rule's alerts end, and its groups are not watched any more.");

/** @param {API.AlertRule} rule */
function condition({ measure, threshold, for_seconds }) {
  const text = {
    records: `Lag above ${plural(threshold, "record")}`,
    bytes: `Lag above ${bytes(threshold)}`,
    seconds: `Lag above ${duration(threshold)}`,
    stalled: `Stalled for ${duration(threshold ?? 300)}`,
    expiring: `Records expire unread within ${duration(threshold ?? 3600)}`,
    silent: `No records for ${duration(threshold ?? 300)}`,
  }[measure];
  return [text, for_seconds > 0 && muted(`, after ${duration(for_seconds)}`)];
}

/** @param {API.AlertRule[]} rules @returns {Promise<CheckedRule[]>} */
export async function checkRules(rules) {
  const [idle, mute] = await Promise.all([idleReasons(rules), muteReasons()]);
  return rules.map((rule) => ({ ...rule, idle: idle(rule), mute: mute(rule) }));
}

/** @param {CheckedRule} rule */
function state({ firing, severity, idle, mute }) {
  const fault = (/** @type {string} */ title, /** @type {string} */ reason) =>
    h("div", badge(title, "warn"), " ", muted(reason));
  return [
    firing > 0 && badge(`${firing} firing`, severity === "critical" ? "bad" : "warn"),
    firing === 0 && (idle ? fault("Watches nothing", idle) : status("Quiet", mute ? "plain" : "good")),
    mute && fault("Tells no one", mute),
  ];
}

/** @type {Column<CheckedRule>[]} */
export const ruleColumns = [
  textColumn("Rule", (rule) => rule.name),
  textColumn("State", state),
  textColumn("Group", ({ group, group_prefix, topic }) => [
    group !== null && groupLink(group),
    group_prefix !== null && [name(group_prefix), " ", badge("Prefix")],
    topic && muted(" on ", topicLink(topic)),
  ]),
  minor(textColumn("Condition", condition)),
  minor(
    textColumn(
      "Receivers",
      ({ receivers, default_receivers, mute }) =>
        receivers.length > 0
          ? receivers.map((receiver) => badge(receiver))
          : muted(default_receivers && !mute ? "The default ones" : "None"),
    ),
  ),
  actionsColumn((rule) => mayEnd(rule) && iconButton("trash", `Delete ${rule.name}`, () => deleteRule(rule.name))),
];

/** @param {View} view */
export function rulesTab(view) {
  async function load() {
    const text = (/** @type {API.AlertRule} */ rule) =>
      [rule.name, rule.group, rule.group_prefix, rule.topic].join(" ");
    const { data, total } = localPage(view, await loadRules(), text);
    return { data: await checkRules(data), total };
  }
  const add = may.onSomeGroup("READ") && addButton("Add rule", () => addRule());
  const none = () => empty("No rules", "A rule fires when a group lags, stalls, or is about to lose records.");
  return listTab(view, "rules", load, ruleColumns, none, add);
}
