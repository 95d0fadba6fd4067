// The page of one group.

import { get } from "../../core/api.js";
import { h } from "../../core/dom.js";
import { bytes, count, dateTime, duration, MISSING, words } from "../../core/format.js";
import { rightsOn } from "../../core/rights.js";
import { live } from "../../ui/live.js";
import { empty } from "../../ui/states.js";
import { column, localPage, minor, numberColumn, pagedTable, table, textColumn, wideColumn } from "../../ui/table.js";
import {
  badge,
  brokerLink,
  button,
  card,
  heading,
  menu,
  mono,
  muted,
  name,
  recordLink,
  stats,
  tabs,
  topicLink,
} from "../../ui/widgets.js";
import { covers, loadRules } from "../alerts/reach.js";
import { addRule, checkRules, ruleColumns } from "../alerts/rules.js";
import { configsTab } from "../configs.js";
import { connectorOfGroup } from "../connectors/pages.js";
import { findingList } from "../findings.js";
import { deleteGroup, deleteOffsets, resetOffsets } from "./actions.js";
import {
  deliveryColumns,
  jobs,
  notReady,
  stalledPartitions,
  taskColumns,
  topology,
  unknownState,
  waitingLetters,
} from "./kinds.js";
import { lagColumns } from "./lag.js";
import { lettersTab } from "./letters.js";
import { groupState } from "./list.js";
import { lagCharts, observe, stuckPartitions } from "./progress.js";

/** @param {View} view @param {API.GroupDetails} group */
function offsets(view, group) {
  const isQueue = group.type === "share";
  const clients = new Map(group.members.map(({ id, client_id }) => [id, client_id]));
  /** @param {API.GroupOffset} row */
  const committed = ({ topic, partition, committed: at }) =>
    at === null ? MISSING : recordLink(count(at), topic, partition, at);
  return pagedTable(view, "partitions", localPage(view, group.offsets), [
    wideColumn("Topic", ({ topic }) => topicLink(topic)),
    numberColumn("Partition", ({ partition }) => partition),
    !isQueue &&
    minor(
      column(
        "Read by",
        ({ member }) =>
          member === null ? MISSING : h("span.clipped", { title: member }, name(clients.get(member) ?? member)),
      ),
    ),
    minor(numberColumn(isQueue ? "Start offset" : "Committed", committed)),
    minor(numberColumn("End offset", ({ end }) => count(end))),
    ...(isQueue ? deliveryColumns : []),
    ...lagColumns(group.offsets).map((column) => ({ ...column, sort: undefined })),
  ], empty("No offsets", isQueue ? "The group has not begun to read." : "The group has not committed an offset."));
}

/** @param {API.PartitionName[]} assignment */
function assigned(assignment) {
  /** @type {Map<string, number[]>} */
  const byTopic = new Map(assignment.map(({ topic }) => [topic, []]));
  for (const { topic, partition } of assignment) byTopic.get(topic)?.push(partition);
  if (byTopic.size === 0) return muted("nothing");
  return [...byTopic].map(([topic, partitions]) => h("div", topicLink(topic), muted(` ${partitions.join(", ")}`)));
}

/** @param {View} view @param {API.GroupDetails} group */
function members(view, group) {
  return pagedTable(view, "members", localPage(view, group.members), [
    textColumn("Client id", (one) => [name(one.client_id), one.instance_id !== null && [" ", badge("Static", "info")]]),
    column("Host", ({ host }) => host.replace(/^\//, "")),
    minor(textColumn("Member id", ({ id }) => muted(mono(id)))),
    group.type !== "streams" && textColumn("Assignment", ({ assignment }) => assigned(assignment)),
    ...(group.type === "streams" ? taskColumns : []),
  ], empty("No members", "No consumer of this group is running."));
}

/** @param {View} view @param {API.GroupDetails} group */
function rebalances(view, group) {
  const none = group.rebalances
    ? empty("No rebalances", "The group has not rebalanced since its coordinator took it over.")
    : empty("The history is not available", "The coordinator did not report it.");
  return pagedTable(view, "rebalances", localPage(view, group.rebalances ?? []), [
    column("Time", ({ time }) => dateTime(time)),
    minor(numberColumn("Epoch", ({ epoch }) => epoch)),
    column("Cause", ({ cause }) => badge(words(cause))),
    textColumn("Why", ({ reason }) => reason),
    minor(numberColumn("Took", ({ duration_ms: ms }) => duration(ms === null ? null : Number(ms) / 1000))),
  ], none);
}

/** @param {View} view @param {API.GroupDetails} group @param {Rights} allows */
function content(view, group, allows) {
  const { id, lag } = group;
  const actions = [
    allows("READ") && button("Reset offsets", () => resetOffsets(group), { icon: "undo" }),
    menu("More actions", [
      allows("READ") && ["Add an alert rule", () => addRule(id)],
      allows("DELETE") && group.offsets.length > 0 && ["Delete offsets", () => deleteOffsets(group), "danger"],
      allows("DELETE") && ["Delete group", () => deleteGroup(group), "danger"],
    ]),
  ];
  /** @type {Tab[]} */
  const sections = [
    ["offsets", "Offsets", () => [jobs(group), lagCharts(), offsets(view, group)]],
    ["members", "Members", () => members(view, group)],
    ["topology", "Topology", () => topology(view, group)],
    ["rebalances", "Rebalances", () => rebalances(view, group)],
    ["configs", "Configs", () => null],
  ];
  if (group.type === "share") sections.push(["letters", "Dead letters", () => null]);
  const text = ["share", "streams"].includes(group.type) && `${words(group.type)} group`;
  return [
    heading(name(id), { parent: ["groups", "Groups"], text, actions }),
    stats([
      { label: "State", value: groupState(group.state), note: ["coordinated by ", brokerLink(group.coordinator)] },
      { label: "Members", value: count(group.members.length), note: group.assignor && `${group.assignor} assignor` },
      { label: "Lag in records", value: count(lag.records) },
      { label: "Lag in bytes", value: bytes(lag.bytes) },
      {
        label: "Lag in time",
        value: duration(lag.seconds),
        note: `of the oldest ${group.type === "share" ? "unfinished" : "unread"} record`,
      },
    ]),
    h(
      "div.slot",
      group.type === "share"
        ? unknownState(group) || waitingLetters(group) || stalledPartitions(group)
        : notReady(group) || stuckPartitions(group, allows("READ")),
    ),
    tabs(view, "group", { id }, sections.filter(([tab]) => tab !== "topology" || group.type === "streams")),
  ];
}

/** The firing alerts of a group, and the rules that watch it. @param {string} id */
async function loadAlerts(id) {
  const [{ data }, rules] = await Promise.all([get("alerts"), loadRules()]);
  const firing = data.filter((alert) => alert.group === id);
  // A rule with a prefix may fire for other groups.
  const own = rules.filter((rule) => covers(rule, id))
    .map((rule) => ({ ...rule, firing: firing.filter((alert) => alert.rule === rule.name).length }));
  return { firing, rules: await checkRules(own) };
}

/** @param {Awaited<ReturnType<typeof loadAlerts>>} alerts */
function alertsCard({ firing, rules }) {
  const columns = ruleColumns.filter(({ title }) => title !== "Group");
  if (rules.length === 0) return card("Alerts", "No rule watches this group.");
  return card("Alerts", null, findingList(firing), table("Rules", rules, columns));
}

/** @param {View} view */
export function groupPage(view) {
  const id = view.get("id");
  const head = () => heading(name(id), { parent: ["groups", "Groups"] });
  async function load() {
    const loaded = await Promise.all([get("group", { id }), rightsOn("GROUP", id)]);
    if (!view.signal.aborted) observe(loaded[0]);
    return loaded;
  }
  return [
    live(view, load, ([group, allows]) => content(view, group, allows), { head, seconds: 2 }),
    h(
      "div.stack",
      view.get("tab") === "configs"
        ? configsTab(view, { type: "group", name: id })
        : view.get("tab") === "letters"
        ? lettersTab(view, id)
        : live(view, () => loadAlerts(id), alertsCard, { isOptional: true }),
      connectorOfGroup(view, id),
    ),
  ];
}
