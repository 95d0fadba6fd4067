// The partitions of a topic, and the producers of one partition.

import { get } from "../../core/api.js";
import { h } from "../../core/dom.js";
import { bytes, count, MISSING } from "../../core/format.js";
import { may } from "../../core/rights.js";
import { change, post } from "../../ui/change.js";
import { live } from "../../ui/live.js";
import { empty } from "../../ui/states.js";
import { actionsColumn, column, minor, numberColumn, pagedTable, pageQuery, table } from "../../ui/table.js";
import { badge, brokerLink, card, link, meter, mono, relative, smallButton, status } from "../../ui/widgets.js";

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
    call: () => post(`topics/${topic}/partitions/${partition}/abort-transaction`, { start_offset: start }),
    done: () => "Aborted the transaction.",
  });
}

/** @param {View} view @param {string} topic @param {string} partition */
function producers(view, topic, partition) {
  const back = () => link("All partitions", "topic", { name: topic, tab: "partitions" });
  /** @type {Column<API.Producer>[]} */
  const columns = [
    column("Producer id", (producer) => mono(producer.producer_id)),
    numberColumn("Epoch", (producer) => producer.producer_epoch),
    column("Last write", (producer) => relative(producer.last_write)),
    numberColumn("Open transaction at", (producer) => producer.transaction_start_offset ?? MISSING),
    actionsColumn(({ transaction_start_offset: start }) =>
      start !== null && may.onCluster("ALTER") &&
      smallButton("Abort", () => abortTransaction(topic, partition, start))
    ),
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
  return live(view, () => get("topics/{topic}/partitions", { topic, ...pageQuery(view) }), (page) => {
    const isRemote = page.data.some((one) => one.remote_bytes);
    const largest = Math.max(...page.data.map((one) => Number(one.bytes)));
    return pagedTable(view, "partitions", page, [
      column("Partition", ({ partition }) => link(partition, "topic", { name: topic, partitions: partition })),
      column("Health", condition),
      minor(column("Leader", ({ leader }) => brokerLink(leader))),
      column("Replicas", replicas),
      minor(numberColumn("Epoch", (one) => one.leader_epoch)),
      minor(numberColumn("Start offset", (one) => count(one.start_offset))),
      numberColumn("End offset", (one) => count(one.end_offset)),
      numberColumn(isRemote ? "On disk" : "Size", (one) => [bytes(one.bytes), meter(Number(one.bytes) / largest)]),
      isRemote && minor(numberColumn("In the store", (one) => bytes(one.remote_bytes))),
      isRemote && minor(numberColumn("Upload lag", (one) => bytes(one.upload_lag_bytes))),
      actionsColumn(({ partition }) =>
        link("Producers", "topic", { name: topic, tab: "partitions", producers: partition })
      ),
    ], empty("No partitions"));
  });
}
