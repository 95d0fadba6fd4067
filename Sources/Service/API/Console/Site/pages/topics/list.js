// The list of topics.

import { get } from "../../core/api.js";
import { byteRate, bytes, count, duration, words } from "../../core/format.js";
import { may, mayCreateTopics } from "../../core/rights.js";
import { live } from "../../ui/live.js";
import { allClear, empty } from "../../ui/states.js";
import {
  actionsColumn,
  choice,
  column,
  listTab,
  minor,
  numberColumn,
  pagedTable,
  pageQuery,
  searchField,
  toolbar,
  wideColumn,
} from "../../ui/table.js";
import { addButton, badge, heading, muted, relative, smallButton, status, tabs, topicLink } from "../../ui/widgets.js";
import { createTopic, undelete } from "./actions.js";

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
function binTab(view) {
  const mayUndelete = may.onSomeTopic("DELETE") && mayCreateTopics();
  /** @type {Columns<API.BinEntry>} */
  const columns = [
    wideColumn("Topic", ({ topic }) => topic),
    column("Cause", ({ cause }) => cause === "deletion" ? "Deleted" : "Retention lowered"),
    minor(column("Since", ({ since }) => relative(since))),
    column("Erased", ({ until }) => relative(until)),
    mayUndelete && actionsColumn((entry) => smallButton("Undelete", () => undelete(entry))),
  ];
  const none = () => empty("The bin is empty", "Deleted topics and lowered retentions can be undone here.");
  return listTab(view, "deleted topics", () => get("bin"), columns, none, null, ({ topic }) => topic);
}

/** @param {View} view */
function existingTab(view) {
  const none = () =>
    view.get("health")
      ? allClear("No topic has this problem")
      : empty("No topics yet", "Topics that you may describe appear here.");
  return [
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

/** @param {View} view */
export function topicsPage(view) {
  return [
    heading("Topics", { actions: mayCreateTopics() && addButton("Create topic", createTopic) }),
    tabs(view, "topics", {}, [["existing", "Existing", existingTab], ["bin", "Bin", binTab]]),
  ];
}
