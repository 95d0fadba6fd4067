// The cluster at a glance.

import { get } from "../core/api.js";
import { isDown } from "../core/cluster.js";
import { h } from "../core/dom.js";
import { byteRate, bytes, count, plural } from "../core/format.js";
import { may, mayCreateTopics } from "../core/rights.js";
import { live, liveCluster } from "../ui/live.js";
import { empty } from "../ui/states.js";
import { minor, numberColumn, table, wideColumn } from "../ui/table.js";
import { button, card, groupLink, heading, link, stats, topicLink } from "../ui/widgets.js";
import { zonePicture } from "./brokers/picture.js";
import { finding, pendingList } from "./findings.js";
import { lagColumns } from "./groups/lag.js";
import { createTopic } from "./topics/actions.js";
import { trafficCharts } from "./traffic.js";

const ROWS = 5;

/** @param {API.Overview} overview */
function figures(overview) {
  const { brokers, offline_partitions: offline, under_replicated_partitions: short } = overview;
  const down = brokers.filter(isDown).length;
  const moving = overview.moving_partitions;
  const topicsWith = (/** @type {number} */ number, /** @type {string} */ health, /** @type {string} */ none) =>
    number > 0 ? link("Show topics", "topics", { health, internal: true }) : none;
  return stats([
    {
      label: "Brokers up",
      value: `${brokers.length - down} of ${brokers.length}`,
      note: `in ${plural(new Set(brokers.map(({ zone }) => zone)).size, "zone")}`,
      tone: down > 0 && "bad",
    },
    { label: "Topics, with internal", value: count(overview.topics), note: plural(overview.partitions, "partition") },
    {
      label: "Under-replicated",
      value: count(short),
      note: topicsWith(short, "under_replicated", moving > 0 ? `${count(moving)} moving` : "all replicas in sync"),
      tone: short > 0 && "warn",
    },
    {
      label: "Offline",
      value: count(offline),
      note: topicsWith(offline, "offline", "all have a leader"),
      tone: offline > 0 && "bad",
    },
    { label: "On disk", value: bytes(overview.bytes), note: "with all replicas" },
    {
      label: "Connections",
      value: count(overview.connections),
      note: may.onCluster("DESCRIBE") && link("Show clients", "clients"),
    },
  ]);
}

/** @param {API.TopicPage} page */
function busiestTopics({ data }) {
  const content = data.length === 0
    ? empty("No topics yet", null, mayCreateTopics() && button("Create topic", createTopic, { icon: "plus" }))
    : table("Busiest topics", data, [
      wideColumn("Topic", (topic) => topicLink(topic.name)),
      numberColumn("In", (topic) => byteRate(topic.bytes_in_per_second)),
      minor(numberColumn("Out", (topic) => byteRate(topic.bytes_out_per_second))),
      numberColumn("Size", (topic) => bytes(topic.bytes)),
    ]);
  return card("Busiest topics", link("All topics", "topics"), content);
}

/** @param {API.GroupSummaryPage} page */
function largestLag({ data }) {
  const content = data.length === 0
    ? empty("No groups yet", "A group appears when a consumer joins it or commits an offset.")
    : table("Largest lag", data, [
      wideColumn("Group", ({ id }) => groupLink(id)),
      ...lagColumns(data),
    ]);
  return card("Largest lag", link("All groups", "groups"), content);
}

/** @param {API.Findings} findings */
function openFindings(findings) {
  const data = findings.data.filter((one) => !one.foreign);
  const all = link(data.length > ROWS ? `All ${data.length} findings` : "All findings", "findings");
  const rows = [...data.slice(0, ROWS).map(finding), ...pendingList(findings)].slice(0, ROWS);
  return rows.length > 0 && card("Open findings", all, rows);
}

/** @param {View} view */
export function overviewPage(view) {
  return [
    liveCluster(view, (overview) => [
      heading("Overview", { text: `Cluster ${overview.cluster_id} · Apus ${overview.version}` }),
      figures(overview),
      trafficCharts((all) => all),
      zonePicture(overview),
    ]),
    may.onCluster("DESCRIBE") && live(view, () => get("findings"), openFindings, { isOptional: true }),
    h(
      "div.columns.halves",
      live(view, () => get("topics", { sort: "bytes_in", order: "desc", limit: ROWS }), busiestTopics),
      live(view, () => get("groups", { sort: "lag_records", order: "desc", limit: ROWS }), largestLag),
    ),
  ];
}
