// The changes of groups.

import { count, plural } from "../../core/format.js";
import { instant, integers } from "../../core/input.js";
import { go } from "../../core/router.js";
import { change } from "../../ui/change.js";
import { chosenBy } from "../../ui/form.js";
import { numberColumn, table, wideColumn } from "../../ui/table.js";
import { name } from "../../ui/widgets.js";

/** @param {API.GroupDetails} group */
const topicsOf = ({ offsets }) => [...new Set(offsets.map(({ topic }) => topic))];

/** @param {API.GroupDetails} group @returns {Field[]} */
const resetFields = (group) => [
  {
    name: "to",
    label: "Move to",
    short: true,
    options: [["earliest", "The start"], ["latest", "The end"], ["time", "A time"], ["offset", "An offset"], [
      "shift",
      "A distance from here",
    ]],
  },
  chosenBy("to", { name: "time", label: "Time", type: "datetime-local" }),
  chosenBy("to", { name: "offset", label: "Offset", type: "integer" }),
  chosenBy("to", { name: "shift", label: "Distance", type: "integer", placeholder: "-100" }),
  { name: "topic", label: "Topic", short: true, options: [["", "All of the group"], ...topicsOf(group)] },
  { name: "partitions", label: "Partitions", placeholder: "All", short: true, when: ({ topic }) => topic !== "" },
];

/** @param {API.GroupDetails} group @param {Values} given Values that the fields begin with. */
export function resetOffsets(group, given = {}) {
  const query = { id: group.id };
  const running = group.members.length > 0 && ` Stop its ${plural(group.members.length, "member")} first.`;
  const forgets = group.type === "share" && " It forgets which later records it has finished.";
  change({
    title: "Reset offsets",
    text: ["The group continues at the new offsets, so it skips records or reads them again.", forgets, running],
    fields: resetFields(group).map((field) => ({ ...field, value: given[field.name] })),
    submit: "Reset offsets",
    destructive: true,
    preview: {
      call: ({ to, time, offset, shift, topic, partitions }) => ({
        method: "POST",
        path: "group/reset",
        query,
        body: {
          to,
          time: instant(time),
          offset: offset.trim() || undefined,
          shift: shift.trim() || undefined,
          topics: topic ? [{ topic, partitions: integers(partitions) }] : undefined,
        },
      }),
      render: (/** @type {API.OffsetReset} */ { offsets }) =>
        table("Preview", offsets, [
          wideColumn("Partition", ({ topic, partition }) => `${topic}-${partition}`),
          numberColumn("Committed", (row) => count(row.committed)),
          numberColumn("New offset", (row) => count(row.new)),
          numberColumn("New lag", (row) => count(row.lag)),
        ]),
    },
    // It commits what the preview showed, even if the partitions have grown since.
    call: (_, preview) => ({
      method: "POST",
      path: "group/offsets",
      query,
      body: {
        offsets: preview?.offsets.map((row) => ({ topic: row.topic, partition: row.partition, offset: row.new })),
      },
    }),
    done: () => "Reset the offsets.",
  });
}

/** @param {API.GroupDetails} group */
export function deleteOffsets(group) {
  const config = group.type === "share" ? "share.auto.offset.reset" : "auto.offset.reset";
  change({
    title: "Delete offsets",
    text: `The group forgets how far it has read the topic. If it subscribes again, ${config} decides where it starts.`,
    fields: [{ name: "topic", label: "Topic", options: topicsOf(group) }],
    submit: "Delete offsets",
    destructive: true,
    call: ({ topic }) => ({ method: "DELETE", path: "group/offsets", query: { id: group.id, topic } }),
    done: (_, { topic }) => `Deleted the offsets for ${topic}.`,
  });
}

/** @param {API.GroupDetails} group */
export function deleteGroup({ id, offsets }) {
  change({
    title: `Delete ${name(id)}`,
    text: `This deletes the group and its offsets in ${plural(offsets.length, "partition")}. It cannot be undone. ` +
      "The group must have no members.",
    submit: "Delete group",
    destructive: true,
    call: () => ({ method: "DELETE", path: "group", query: { id } }),
    done() {
      go("groups");
      return `Deleted ${name(id)}.`;
    },
  });
}
