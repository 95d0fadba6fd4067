// The list of topics.

import { get } from "../../core/api.js";
import { byteRate, bytes, count, duration, words } from "../../core/format.js";
import { mayCreateTopics } from "../../core/rights.js";
import { live } from "../../ui/live.js";
import { allClear, empty } from "../../ui/states.js";
import {
  choice,
  column,
  minor,
  numberColumn,
  pagedTable,
  pageQuery,
  searchField,
  toolbar,
  wideColumn,
} from "../../ui/table.js";
import { addButton, badge, heading, muted, status, topicLink } from "../../ui/widgets.js";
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

/** @param {API.Topic[]} rows @returns {Columns<API.Topic>} */
const columns = (rows) => [
  wideColumn("Topic", (topic) => [
    topicLink(topic.name),
    topic.internal && badge("Internal"),
    topic.read_only && badge("Read-only"),
    topic.storage !== "local" && badge(words(topic.storage), "info"),
    topic.remark && muted(` · ${topic.remark}`),
  ], { sort: "name" }),
  column("Health", topicHealth),
  minor(numberColumn("Partitions", (topic) => count(topic.partition_count), { sort: "partitions" })),
  minor(numberColumn("Replicas", (topic) => topic.replication_factor)),
  minor(numberColumn("Records", (topic) => count(topic.records), { sort: "records" })),
  numberColumn("Size", (topic) => [figuresAge(topic) && muted(`${figuresAge(topic)}: `), bytes(topic.bytes)], {
    sort: "bytes",
  }),
  rows.some((topic) => topic.remote_bytes) &&
  minor(numberColumn("In the store", (topic) => bytes(topic.remote_bytes))),
  minor(numberColumn("In", (topic) => byteRate(topic.bytes_in_per_second), { sort: "bytes_in" })),
  minor(numberColumn("Out", (topic) => byteRate(topic.bytes_out_per_second), { sort: "bytes_out" })),
];

/** @param {View} view */
export function topicsPage(view) {
  const none = () =>
    view.get("health")
      ? allClear("No topic has this problem")
      : empty("No topics yet", "Topics that you may describe appear here.");
  return [
    heading("Topics", {
      actions: mayCreateTopics() && addButton("Create topic", createTopic),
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
