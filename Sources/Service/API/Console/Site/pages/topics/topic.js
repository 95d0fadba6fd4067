// The page of one topic.

import { get } from "../../core/api.js";
import { h } from "../../core/dom.js";
import { byteRate, bytes, count, plural, words } from "../../core/format.js";
import { may, rightsOn } from "../../core/rights.js";
import { live } from "../../ui/live.js";
import { addButton, badge, heading, link, menu, notice, stats, tabs } from "../../ui/widgets.js";
import { configsTab } from "../configs.js";
import { connectorsOfTopic } from "../connectors/pages.js";
import { groupList } from "../groups/list.js";
import { recordsTab } from "../records/browser.js";
import { produce } from "../records/produce.js";
import { subjectList } from "../schemas/list.js";
import { addPartitions, deleteRecords, deleteTopic, editNote, electLeaders, reassign } from "./actions.js";
import { figuresAge, topicHealth } from "./list.js";
import { partitionsTab } from "./partitions.js";

/** @param {API.Topic} topic @param {Rights} allows */
function actions(topic, allows) {
  const mayChange = (/** @type {Right} */ right) => !topic.internal && allows(right);
  return [
    !topic.read_only && mayChange("WRITE") &&
    addButton("Produce", () => produce(topic.name)),
    menu("More actions", [
      // Saving replaces the note, so it must be known.
      allows("ALTER_CONFIGS") && topic.tags !== null && ["Edit remark and tags", () => editNote(topic)],
      !topic.read_only && mayChange("ALTER") && ["Add partitions", () => addPartitions(topic)],
      may.onCluster("ALTER") && ["Reassign partitions", () => reassign(topic)],
      may.onCluster("ALTER") && ["Elect preferred leaders", () => electLeaders(topic.name)],
      mayChange("DELETE") && ["Delete records", () => deleteRecords(topic.name), "danger"],
      mayChange("DELETE") && ["Delete topic", () => deleteTopic(topic), "danger"],
    ]),
  ];
}

/** Only a user who may describe the cluster learns the mirror's name. @param {API.Topic} topic */
function readOnlyNotice({ mirror }) {
  const owner = mirror ? ["The mirror ", link(mirror, "mirror", { name: mirror })] : "A mirror";
  return notice("info", "This topic is read-only. ", owner, " writes it until the topic is promoted.");
}

/** @param {[API.Topic, Rights]} loaded */
function summary([topic, allows]) {
  const isRemote = topic.storage !== "local";
  const tags = Object.entries(topic.tags ?? {}).map(([key, value]) => badge(value ? `${key}: ${value}` : key));
  return [
    heading(topic.name, {
      parent: ["topics", "Topics"],
      text: (topic.remark || tags.length > 0) && [topic.remark, " ", tags],
      actions: actions(topic, allows),
    }),
    h("div.slot", topic.read_only && readOnlyNotice(topic)),
    stats([
      { label: "Partitions", value: count(topic.partition_count), note: topicHealth(topic) },
      { label: "Storage", value: words(topic.storage), note: plural(topic.replication_factor, "replica") },
      { label: "Records", value: count(topic.records), note: "by offsets" },
      { label: isRemote ? "On disk" : "Size", value: bytes(topic.bytes), note: figuresAge(topic) || "of one replica" },
      isRemote && { label: "In the store", value: bytes(topic.remote_bytes) },
      isRemote &&
      { label: "Upload lag", value: bytes(topic.upload_lag_bytes), note: `${count(topic.upload_lag_records)} records` },
      { label: "In", value: byteRate(topic.bytes_in_per_second) },
      { label: "Out", value: byteRate(topic.bytes_out_per_second) },
    ]),
  ];
}

/** @param {API.TablePage} tables @param {string} name */
function tableNotice({ data }, name) {
  const table = data.find(({ topic }) => topic === name);
  return table && notice("info", "This topic has the table ", link(table.name, "table", { name }), ".");
}

/** @param {View} view */
export function topicPage(view) {
  const name = view.get("name");
  const loadTables = () => get("tables", { search: name, limit: 1000 });
  const sections = h(
    "div.stack",
    live(view, loadTables, (tables) => tableNotice(tables, name), { seconds: 0, isOptional: true }),
    tabs(view, "topic", { name }, [
      ["records", "Records", () => recordsTab(view, name)],
      ["partitions", "Partitions", () => partitionsTab(view, name)],
      ["groups", "Groups", () => groupList(view, name)],
      ["connectors", "Connectors", () => connectorsOfTopic(view, name)],
      ["schemas", "Schemas", () => subjectList(view, name)],
      ["configs", "Configs", () => configsTab(view, { type: "topic", name })],
    ]),
  );
  const head = () => heading(name, { parent: ["topics", "Topics"] });
  const load = () => Promise.all([get("topics/{topic}", { topic: name }), rightsOn("TOPIC", name)]);
  return [live(view, load, summary, { head, seconds: 2 }), sections];
}
