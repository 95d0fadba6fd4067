// The changes of topics.

import { h } from "../../core/dom.js";
import { bytes, count, plural } from "../../core/format.js";
import { dictionary, instant, integer, integers } from "../../core/input.js";
import { go } from "../../core/router.js";
import { inUnit, unitOf } from "../../core/units.js";
import { plainly } from "../../core/wording.js";
import { change, ifAllDone, post } from "../../ui/change.js";
import { chosenBy } from "../../ui/form.js";
import { column, numberColumn, table } from "../../ui/table.js";
import { deletedCount, shortRetention } from "./losses.js";

/** Lines of configs with their units converted. What cannot be converted is passed on. @param {string} text */
function configsIn(text) {
  const entries = Object.entries(dictionary(text));
  return Object.fromEntries(entries.map(([name, value]) => [name, inUnit(value, unitOf(name)) ?? value]));
}

export function createTopic() {
  change({
    title: "Create a topic",
    fields: [
      { name: "name", label: "Name", required: true, hint: "Letters, digits, dots, hyphens and underscores." },
      { name: "partitions", label: "Partitions", type: "integer", placeholder: "Default", short: true },
      { name: "replicas", label: "Replication factor", type: "integer", placeholder: "Default", short: true },
      {
        name: "configs",
        label: "Configs",
        type: "lines",
        placeholder: "retention.ms=3d\ncleanup.policy=compact",
        hint: "One name=value a line. Durations and sizes take units, such as 3d or 1GiB.",
      },
    ],
    submit: "Create topic",
    warnings: ({ configs }) => shortRetention(configsIn(configs)["retention.ms"]),
    call: ({ name, partitions, replicas, configs }) =>
      post("topics", {
        name,
        partitions: integer(partitions),
        replication_factor: integer(replicas),
        configs: configsIn(configs),
      }),
    done(_, { name }) {
      go("topic", { name });
      return `Created ${name}.`;
    },
  });
}

/** @param {API.Topic} topic */
export function deleteTopic({ name, records, bytes: local, remote_bytes: remote }) {
  const size = bytes(Math.max(Number(local), Number(remote)));
  const amount = records === null ? "" : ` (${plural(records, "record")} with ${size} at its last report)`;
  change({
    title: `Delete ${name}`,
    text: `This deletes all records of the topic${amount}, and the offsets that groups have committed for it. ` +
      "While the topic is in the bin, you can undelete it under Topics.",
    submit: "Delete topic",
    destructive: true,
    confirm: name,
    call: () => ({ method: "DELETE", path: `topics/${name}` }),
    done() {
      go("topics");
      return `Deleted ${name}.`;
    },
  });
}

/** @param {API.BinEntry} entry */
export function undelete({ topic, topic_id, cause }) {
  const isDeleted = cause === "deletion";
  change({
    title: `Undelete ${topic}`,
    text: isDeleted
      ? "This brings the topic back with its records, its configs and the offsets of its groups."
      : "This sets the former retention, and brings back the records that were deleted since it was lowered.",
    fields: isDeleted
      ? [{ name: "replace", label: "Move a new topic with this name to the bin", type: "checkbox" }]
      : [],
    submit: "Undelete",
    call: ({ replace }) => ({
      ...post(`topics/${topic}/undelete`),
      query: { topic_id, replace: replace || undefined },
    }),
    done: () => `Undeleted ${topic}.`,
  });
}

/** @param {API.Topic} topic */
export function addPartitions({ name, partition_count }) {
  change({
    title: "Add partitions",
    text: `${name} has ${plural(partition_count, "partition")}. Partitions cannot be removed, and producers will map ` +
      "keys to other partitions than before.",
    fields: [{ name: "total", label: "New number of partitions", type: "integer", required: true }],
    submit: "Add partitions",
    call: ({ total }) => ({ method: "PATCH", path: `topics/${name}`, body: { partitions: integer(total) } }),
    done: (_, { total }) => `${name} has ${total} partitions.`,
  });
}

/** @param {API.Topic} topic */
export function editNote({ name, remark, tags }) {
  const lines = Object.entries(tags ?? {}).map(([key, value]) => `${key}=${value}`).join("\n");
  change({
    title: "Remark and tags",
    fields: [
      { name: "remark", label: "Remark", value: remark ?? "", placeholder: "What the topic is for" },
      { name: "tags", label: "Tags", type: "lines", value: lines, placeholder: "team=payments" },
    ],
    submit: "Save",
    call: ({ remark, tags }) => ({
      method: "PUT",
      path: `topics/${name}/note`,
      body: { remark, tags: dictionary(tags) },
    }),
    done: () => "Saved the remark and the tags.",
  });
}

/** @param {string} name */
export function deleteRecords(name) {
  /** @param {Values} values @param {boolean} isDryRun @returns {Call} */
  const call = ({ before, offset, time, partitions }, isDryRun) =>
    post(`topics/${name}/delete-records`, {
      partitions: integers(partitions),
      ...before === "all"
        ? { all: true }
        : before === "offset"
        ? { before_offset: offset.trim() }
        : { before_time: instant(time) },
      dry_run: isDryRun || undefined,
    });
  change({
    title: "Delete records",
    text: "This moves the start of the partitions forward. The records before it cannot be read again.",
    fields: [
      {
        name: "before",
        label: "Records",
        short: true,
        options: [["time", "Before a time"], ["offset", "Before an offset"], ["all", "All"]],
      },
      chosenBy("before", { name: "time", label: "Time", type: "datetime-local" }),
      chosenBy("before", { name: "offset", label: "Offset", type: "integer" }),
      { name: "partitions", label: "Partitions", placeholder: "All", short: true },
    ],
    submit: "Delete records",
    destructive: true,
    preview: {
      call: (values) => call(values, true),
      render: (
        /** @type {API.RecordDeletionList} */ { data },
      ) => [
        h("div.notes", `This deletes up to ${plural(deletedCount(data), "record")}.`),
        table("Preview", data, [
          column("Partition", (row) => row.partition),
          numberColumn("Starts at", (row) => count(row.start_offset_before)),
          numberColumn("Will start at", (row) => row.error ? plainly(row.error) : count(row.start_offset)),
        ]),
      ],
    },
    call: (values) => call(values, false),
    done: ifAllDone(() => "Deleted the records."),
  });
}

/** @param {API.Topic} topic */
export function reassign({ name, replication_factor }) {
  change({
    title: "Reassign partitions",
    text: `This spreads the replicas of ${name} over the brokers and their zones. The topic stays available.`,
    fields: [
      { name: "brokers", label: "Brokers", placeholder: "All", short: true },
      {
        name: "replicas",
        label: "Replication factor",
        type: "integer",
        value: String(replication_factor),
        short: true,
      },
      { name: "throttle", label: "Rate limit", unit: "bytes per second", placeholder: "No limit", short: true },
    ],
    submit: "Start moving",
    preview: {
      call: ({ brokers, replicas }) =>
        post("reassignments/plan", {
          topics: [name],
          brokers: integers(brokers),
          replication_factor: integer(replicas),
        }),
      render(/** @type {API.ReassignmentProposal} */ { current, proposed }) {
        const present = new Map(current.map(({ partition, replicas }) => [partition, replicas]));
        return table("Preview", proposed, [
          column("Partition", (row) => row.partition),
          column("Replicas", (row) => present.get(row.partition)?.join(", ")),
          column("Will be", (row) => row.replicas.join(", ")),
        ]);
      },
    },
    call: ({ throttle }, plan) =>
      post("reassignments", {
        partitions: plan?.proposed.map(({ topic, partition, replicas }) => ({ topic, partition, replicas })),
        throttle: integer(throttle),
        additional: true,
      }),
    done: ifAllDone(() => `Started to reassign ${name}.`),
  });
}

/** @param {string} [topic] All topics if none is given. */
export function electLeaders(topic) {
  change({
    title: "Elect preferred leaders",
    text: `The first replica of each partition${topic ? ` of ${topic}` : ""} becomes its leader, if it is in sync.`,
    submit: "Elect leaders",
    call: () => post("elections", topic ? { topics: [topic] } : { all: true }),
    done: ifAllDone((data) => `Changed ${plural(data.filter(({ changed }) => changed).length, "leader")}.`),
  });
}
