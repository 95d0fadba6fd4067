// What the browser has seen of a group: its lag over time, and the partitions that do not move.

import { get, optional } from "../../core/api.js";
import { h } from "../../core/dom.js";
import { compact, count, duration } from "../../core/format.js";
import { liveChart, SPAN_MIN_MS } from "../../ui/chart.js";
import { link, name, notice, recordLink, smallButton } from "../../ui/widgets.js";
import { resetOffsets } from "./actions.js";

const HISTORY_MS = 900_000;

/** Clients commit every five seconds by default, so an offset that stays this long is not just between two commits. */
const STUCK_MS = 30_000;

/** If more partitions are stuck, the cause is not one record. */
const STUCK_SHOWN = 3;

/**
 * Only the group that was opened last is remembered.
 * @type {{ id: string, samples: { time: number, lag: API.GroupLag | null }[],
 *   positions: Map<string, API.GroupOffset & { waitsSince: number, movedAt: number, openSince: number }> } | null}
 */
let seen = null;

/** @param {API.GroupOffset} offset */
const key = ({ topic, partition }) => `${topic}-${partition}`;

/** @param {API.GroupOffset} offset */
const lags = ({ lag }) => Number(lag.records) > 0;

/** Adds a sample. @param {API.GroupDetails} group */
export function observe({ id, lag, offsets }) {
  const time = Date.now();
  const before = seen?.id === id ? seen : null;
  const samples = before?.samples.filter((sample) => sample.time > time - HISTORY_MS) ?? [];
  // A chart draws no line across a long time without a sample.
  if (time - (samples.at(-1)?.time ?? time) > SPAN_MIN_MS) samples.push({ time: time - 1, lag: null });
  const positions = new Map(offsets.map((offset) => {
    const old = before?.positions.get(key(offset));
    const hasMoved = old !== undefined && old.committed !== offset.committed;
    const waitsSince = !lags(offset) ? Infinity : old && !hasMoved ? Math.min(old.waitsSince, time) : time;
    // Since when the group has stood at one open transaction, or at the marker before it.
    const isHeld = lags(offset) && offset.stable_end !== offset.end &&
      Number(offset.stable_end) - Number(offset.committed) <= 1;
    const earlier = old?.stable_end === offset.stable_end ? old.openSince : time;
    const openSince = isHeld ? Math.min(earlier, time) : Infinity;
    return [key(offset), { ...offset, waitsSince, openSince, movedAt: hasMoved ? time : old?.movedAt ?? 0 }];
  }));
  seen = { id, samples: [...samples, { time, lag }], positions };
}

export function lagCharts() {
  const samples = seen?.samples ?? [];
  const times = samples.map(({ time }) => time);
  /** @param {string} label @param {string} name @param {"records" | "seconds"} measure @param {typeof compact} format */
  function chart(label, name, measure, format) {
    const values = samples.map(({ lag }) => lag === null || lag[measure] === null ? null : Number(lag[measure]));
    return liveChart(label, times, [{ name, values }], format);
  }
  return h(
    "div.columns",
    chart("Lag over time", "Records", "records", compact),
    chart("Age of the oldest unread record", "Age", "seconds", duration),
  );
}

/** Markers may lie before the record on which a consumer fails, and that may be an aborted one. @param {API.GroupDetails} group @param {API.GroupOffset} offset */
async function skipRecord(group, { topic, partition, committed }) {
  const query = { topic, partition, offset: committed, isolation: "read_uncommitted", limit: 1, truncate: 0 };
  const page = await optional(get("records", query));
  const offset = String(BigInt(page?.records[0]?.offset ?? committed ?? 0) + 1n);
  resetOffsets(group, { to: "offset", offset, topic, partitions: String(partition) });
}

/** @param {API.GroupOffset} offset */
function heldBack(offset) {
  return h(
    "p",
    h("strong", `${key(offset)} has an open transaction. `),
    `Consumers with read_committed wait at offset ${count(offset.stable_end)} until it ends. See `,
    link("the transactions", "transactions"),
    ".",
  );
}

/** Names each partition that waits while the group reads the others, with a remedy. @param {API.GroupDetails} group @param {boolean} mayReset */
export function stuckPartitions(group, mayReset) {
  const now = seen?.samples.at(-1)?.time ?? 0;
  const since = (/** @type {API.GroupOffset} */ offset) => seen?.positions.get(key(offset))?.waitsSince ?? Infinity;
  const waiting = group.offsets.filter((offset) => offset.committed !== null && now - since(offset) >= STUCK_MS);
  const others = group.offsets.filter((offset) => !waiting.includes(offset));
  const isRead = (/** @type {API.GroupOffset} */ other, /** @type {number} */ after) =>
    (seen?.positions.get(key(other))?.movedAt ?? 0) > after || (other.member !== null && !lags(other));
  const stuck = waiting.filter((offset) => others.some((other) => isRead(other, since(offset))));
  if (stuck.length === 0 || stuck.length > STUCK_SHOWN) return null;
  return notice(
    "warn",
    stuck.map((offset) => {
      if (now - (seen?.positions.get(key(offset))?.openSince ?? Infinity) >= STUCK_MS) return heldBack(offset);
      const { topic, partition, committed, member } = offset;
      const client = group.members.find(({ id }) => id === member);
      return h(
        "p",
        h("strong", `${key(offset)} is stuck. `),
        `It has stayed at offset ${count(committed)} for ${duration((now - since(offset)) / 1000)}, while the group `,
        "reads its other partitions. More consumers will not help. ",
        client
          ? `Look in the log of ${name(client.client_id)} on ${client.host.replace(/^\//, "")} for a failure on `
          : "No member has this partition. Check that a consumer reads it, and does not fail on ",
        recordLink("the next record", topic, partition, committed),
        ". ",
        mayReset && smallButton("Skip the record", () => skipRecord(group, offset)),
      );
    }),
  );
}
