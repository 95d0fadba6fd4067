// The partitions of a topic, and the producers of one partition.

import { get } from "../../core/api.js";
import { h } from "../../core/dom.js";
import { bytes, count, MISSING } from "../../core/format.js";
import { may } from "../../core/rights.js";
import { href } from "../../core/router.js";
import { change } from "../../ui/change.js";
import { live } from "../../ui/live.js";
import { empty } from "../../ui/states.js";
import { pagedTable, pageQuery, table } from "../../ui/table.js";
import { badge, brokerLink, button, card, meter, mono, relative, status } from "../../ui/widgets.js";

/** A replica's broker as a chip. @param {number} id @param {string} role @param {Tone | "leader"} look */
export function replica(id, role, look) {
  return h("span.replica", { class: look, title: `Broker ${id}: ${role}` }, id, h("span.unseen", ` ${role}`));
}

/** @param {API.Partition} partition */
function replicas({ replicas, leader, isr, adding, removing }) {
  return replicas.map((id) => {
    if (id === leader) return replica(id, "leader", "leader");
    if (adding.includes(id) || removing.includes(id)) {
      return replica(id, adding.includes(id) ? "joining" : "leaving", "warn");
    }
    return isr.includes(id) ? replica(id, "in sync", "plain") : replica(id, "not in sync", "bad");
  });
}

/** @param {API.Partition} partition */
function condition({ leader, replicas, isr, adding, removing, at_zone_risk }) {
  if (leader === null) return badge("Offline", "bad");
  if (adding.length + removing.length > 0) return badge("Moving", "info");
  if (isr.length < replicas.length) return badge("Under-replicated", "warn");
  return at_zone_risk ? status("Depends on one zone", "plain") : status("In sync", "good");
}

/** @param {string} topic @param {string} partition @param {API.Int64} start */
function abortTransaction(topic, partition, start) {
  change({
    title: "Abort the transaction",
    text: `Consumers with read_committed will skip its records in ${topic}-${partition}, from offset ${start} on. ` +
      "Do this only for a hanging transaction: its other partitions are not changed.",
    submit: "Abort transaction",
    destructive: true,
    call: () => ({
      method: "POST",
      path: `topics/${topic}/partitions/${partition}/abort-transaction`,
      body: { start_offset: start },
    }),
    done: () => "Aborted the transaction.",
  });
}

/** @param {View} view @param {string} topic @param {string} partition */
function producers(view, topic, partition) {
  const back = () => h("a", { href: href("topic", { name: topic, tab: "partitions" }) }, "All partitions");
  /** @type {Column<API.Producer>[]} */
  const columns = [
    { title: "Producer id", cell: (producer) => mono(producer.producer_id) },
    { title: "Epoch", kind: "number", cell: (producer) => producer.producer_epoch },
    { title: "Last write", cell: (producer) => relative(producer.last_write) },
    { title: "Open transaction at", kind: "number", cell: (producer) => producer.transaction_start_offset ?? MISSING },
    {
      title: "Actions",
      kind: "actions",
      cell: ({ transaction_start_offset: start }) =>
        start !== null && may.onCluster("ALTER") &&
        button("Abort", () => abortTransaction(topic, partition, start), { kind: "small" }),
    },
  ];
  const none = () => empty("No producers", "Idempotent and transactional producers appear here when they write.");
  return live(
    view,
    () => get("topics/{topic}/partitions/{partition}/producers", { topic, partition }),
    ({ data }) =>
      card(`Producers of partition ${partition}`, back(), data.length > 0 ? table("Producers", data, columns) : none()),
  );
}

/** @param {View} view @param {string} topic */
export function partitionsTab(view, topic) {
  if (view.get("producers")) return producers(view, topic, view.get("producers"));
  const link = (/** @type {string} */ text, /** @type {Query} */ query) =>
    h("a", { href: href("topic", { name: topic, ...query }) }, text);
  return live(view, () => get("topics/{topic}/partitions", { topic, ...pageQuery(view) }), (page) => {
    const isRemote = page.data.some((one) => one.remote_bytes);
    const largest = Math.max(...page.data.map((one) => Number(one.bytes)));
    return pagedTable(view, "partitions", page, [
      { title: "Partition", cell: ({ partition }) => link(String(partition), { partitions: partition }) },
      { title: "Health", cell: condition },
      { title: "Leader", minor: true, cell: ({ leader }) => brokerLink(leader) },
      { title: "Replicas", cell: replicas },
      { title: "Epoch", kind: "number", minor: true, cell: (one) => one.leader_epoch },
      { title: "Start offset", kind: "number", minor: true, cell: (one) => count(one.start_offset) },
      { title: "End offset", kind: "number", cell: (one) => count(one.end_offset) },
      {
        title: isRemote ? "On disk" : "Size",
        kind: "number",
        cell: (one) => [bytes(one.bytes), meter(Number(one.bytes) / largest)],
      },
      isRemote && { title: "In the store", kind: "number", minor: true, cell: (one) => bytes(one.remote_bytes) },
      isRemote && { title: "Upload lag", kind: "number", minor: true, cell: (one) => bytes(one.upload_lag_bytes) },
      {
        title: "Actions",
        kind: "actions",
        cell: ({ partition }) => link("Producers", { tab: "partitions", producers: partition }),
      },
    ], empty("No partitions"));
  });
}
