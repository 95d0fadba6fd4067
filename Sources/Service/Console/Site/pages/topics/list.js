// The list of topics.

import { get } from "../../core/api.js";
import { byteRate, bytes, count, duration, words } from "../../core/format.js";
import { mayCreateTopics } from "../../core/rights.js";
import { live } from "../../ui/live.js";
import { allClear, empty } from "../../ui/states.js";
import { choice, pagedTable, pageQuery, searchField, toolbar } from "../../ui/table.js";
import { badge, button, heading, muted, status, topicLink } from "../../ui/widgets.js";
import { createTopic } from "./actions.js";

/** Figures that are older than this say so. */
const FRESH_SECONDS = 15;

/** @param {API.Topic} topic */
export function topicHealth({ offline_partitions: offline, under_replicated_partitions: short }) {
  if (offline > 0) return badge(`${offline} offline`, "bad");
  return short > 0 ? badge(`${short} under-replicated`, "warn") : status("In sync", "good");
}

/** @param {API.Topic} topic */
export function figuresAge({ figures_age_seconds: age }) {
  return age !== null && age > FRESH_SECONDS && `${duration(age)} ago`;
}

/** @param {API.Topic[]} rows @returns {(Column<API.Topic> | false)[]} */
const columns = (rows) => [
  {
    title: "Topic",
    kind: "wide",
    sort: "name",
    cell: (topic) => [
      topicLink(topic.name),
      topic.internal && badge("Internal"),
      topic.read_only && badge("Read-only"),
      topic.storage !== "local" && badge(words(topic.storage), "info"),
      topic.remark && muted(` · ${topic.remark}`),
    ],
  },
  { title: "Health", cell: topicHealth },
  {
    title: "Partitions",
    kind: "number",
    sort: "partitions",
    minor: true,
    cell: (topic) => count(topic.partition_count),
  },
  { title: "Replicas", kind: "number", minor: true, cell: (topic) => topic.replication_factor },
  { title: "Records", kind: "number", sort: "records", minor: true, cell: (topic) => count(topic.records) },
  {
    title: "Size",
    kind: "number",
    sort: "bytes",
    cell: (topic) => [figuresAge(topic) && muted(`${figuresAge(topic)}: `), bytes(topic.bytes)],
  },
  rows.some((topic) => topic.remote_bytes) &&
  { title: "In the store", kind: "number", minor: true, cell: (topic) => bytes(topic.remote_bytes) },
  { title: "In", kind: "number", sort: "bytes_in", minor: true, cell: (topic) => byteRate(topic.bytes_in_per_second) },
  {
    title: "Out",
    kind: "number",
    sort: "bytes_out",
    minor: true,
    cell: (topic) => byteRate(topic.bytes_out_per_second),
  },
];

/** @param {View} view */
export function topicsPage(view) {
  const none = () =>
    view.get("health")
      ? allClear("No topic has this problem")
      : empty("No topics yet", "Topics that you may describe appear here.");
  return [
    heading("Topics", {
      actions: mayCreateTopics() && button("Create topic", createTopic, { icon: "plus", kind: "primary" }),
    }),
    toolbar(
      searchField(view, "Filter topics"),
      choice(view, "health", "Health", [["", "Any health"], ["under_replicated", "Under-replicated"], [
        "offline",
        "Offline",
      ]]),
      choice(view, "internal", "Internal topics", [["", "Without internal"], ["true", "With internal"]]),
    ),
    live(
      view,
      () => get("topics", pageQuery(view, "search", "sort", "order", "health", "internal")),
      (page) => pagedTable(view, "topics", page, columns(page.data), none()),
    ),
  ];
}
