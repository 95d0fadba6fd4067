// Reads the records that a view asks for: a page at a time, a search that goes on, or the tail.

import { ApiError, get } from "../../core/api.js";
import { pause } from "../../core/cluster.js";
import { instant, list } from "../../core/input.js";

const PAGE_SIZE = 50;

/** The tail keeps this many records. */
const TAIL_SIZE = 200;

/** A tail that is further behind skips to the newest records. Those are chosen by time, so they are only a sample. */
const TAIL_BACKLOG_MAX = 500n;

/**
 * The pauses of the tail after records, and after none or a failure. It does not wait at the node, because all tabs of
 * a browser share six connections to it.
 */
const TAIL_PAUSE_MS = 400;
const TAIL_IDLE_PAUSE_MS = 1000;

/** Records that are read again share a request if their offsets differ by less than this. */
const WINDOW = 200;

/** The list needs only the beginning of large keys and values. As text, decoded data keeps the digits of its numbers. */
const PREVIEW = { truncate: 2048, decode: "text", style: "readable" };

/** The fields of the value that the list shows as columns. @param {View} view */
export const columnPaths = (view) => view.get("columns").split(",").map((path) => path.trim()).filter(Boolean);

/** How keys and values are read, in the URL and in a request. @param {View} view */
export const readings = (view) => ({ key_as: view.get("key_as") || null, value_as: view.get("value_as") || null });

/** @param {View} view @returns {Query} */
function condition(view) {
  const [search, match, part] = ["search", "match", "in"].map(view.get);
  if (search === "") return {};
  if (match === "field") return { [part === "key" ? "key_where" : "where"]: search };
  // An export has standard JSON, but must find the same records as the list.
  const search_style = PREVIEW.style;
  if (match === "key") return { key: search, search_style };
  return { [match || "text"]: search, ignore_case: match === "", in: part || undefined, search_style };
}

/** The request for the first records of a view. @param {View} view @param {string} topic @returns {Query} */
export function recordQuery(view, topic) {
  const from = view.get("from");
  return {
    topic,
    partition: view.get("partitions") ? list(view.get("partitions")) : undefined,
    order: from === "" ? "newest" : undefined,
    from: from === "tail" ? "latest" : undefined,
    offset: from === "offset" ? view.get("at").trim() : undefined,
    time: from === "time" ? instant(view.get("since")) : undefined,
    until: from !== "tail" && view.get("until") ? instant(view.get("until")) : undefined,
    column: columnPaths(view),
    ...readings(view),
    ...condition(view),
  };
}

/** Throws if a partition has failed. @param {API.RecordPage} page */
export function checked(page) {
  const failed = page.partitions.find(({ error }) => error);
  if (failed) throw new ApiError(503, `Partition ${failed.partition} cannot be read: ${failed.error}`);
  return page;
}

/** @param {API.Record} to @param {API.Record} from */
const distance = (to, from) => Number(BigInt(to.offset) - BigInt(from.offset));

/** @param {API.Record} record */
function isTruncated({ key, value, headers }) {
  const parts = [key, value, ...headers.flatMap(({ name, value }) => [name, value])];
  return parts.some((part) => part?.truncated || part?.decoded?.truncated);
}

/**
 * Maps records to their whole content. A record that has been deleted or compacted since has no entry.
 * @param {string} topic @param {API.Record[]} records @param {Query} [form]
 */
async function readAgain(topic, records, form) {
  /** @type {Map<API.Record, API.Record>} */
  const found = new Map();
  const sorted = records.toSorted(distance);
  for (const first of sorted) {
    if (found.has(first)) continue;
    const { partition, offset } = first;
    const near = sorted.filter((one) => one.partition === partition && distance(one, first) < WINDOW);
    const limit = distance(near[near.length - 1], first) + 1;
    const page = checked(await get("records", { topic, partition, offset, limit, decode: "text", ...form }));
    for (const record of page.records) {
      const listed = near.findLast((one) => one.offset === record.offset);
      if (listed) found.set(listed, record);
    }
  }
  return found;
}

/** A listed record with its whole key, value and headers. @param {View} view @param {string} topic @param {API.Record} record */
export async function whole(view, topic, record) {
  if (!isTruncated(record)) return record;
  const found = (await readAgain(topic, [record], { style: "readable", ...readings(view) })).get(record);
  if (!found) throw new ApiError(404, `The record at offset ${record.offset} has been deleted.`);
  return found;
}

/** Whole records in standard JSON. A deleted record keeps only its listed bytes. @param {string} topic @param {API.Record[]} records */
export async function standard(topic, records) {
  const found = await readAgain(
    topic,
    records.filter((one) => isTruncated(one) || one.key?.decoded || one.value?.decoded),
  );
  const raw = (/** @type {API.RecordBytes | null} */ part) => part && { ...part, decoded: undefined };
  return records.map((one) =>
    found.get(one) ?? { ...one, key: raw(one.key), value: raw(one.value), columns: undefined }
  );
}

export class RecordReader {
  /** @type {API.Record[]} */
  records = [];
  /** @type {API.ReadProgress[]} */
  failedPartitions = [];
  /** @type {ApiError | null} */
  error = null;
  /** About an unknown path. It holds until a later page has records. @type {string | undefined} */
  warning;
  /** Keeps the warning about skipped records. */
  isIncomplete = false;
  scanned = { records: 0, bytes: 0 };
  isDone = false;
  hasSkipped = false;
  /** @type {AbortController | null} */
  #run = null;

  /** @param {Query} query @param {() => void} changed @param {string} [cursor] Where an earlier read has ended. */
  constructor(query, changed, cursor) {
    this.cursor = cursor;
    this.query = query;
    this.changed = changed;
  }

  get isTail() {
    return this.query.from === "latest";
  }

  get isReading() {
    return this.#run !== null;
  }

  /** Reads until it has another page, or for a tail until `stop`. */
  async read() {
    const run = this.#run = new AbortController();
    const wanted = this.records.length + PAGE_SIZE;
    this.error = null;
    this.changed();
    try {
      if (this.isTail) { while (!run.signal.aborted) await this.#follow(run.signal); }
      else await this.#fill(wanted, run.signal);
    } catch (error) {
      if (!(error instanceof ApiError)) throw error;
      if (!run.signal.aborted) this.error = error;
    }
    if (this.#run === run) this.stop();
  }

  stop() {
    this.#run?.abort();
    this.#run = null;
    this.changed();
  }

  /** @param {number} wanted @param {AbortSignal} signal */
  async #fill(wanted, signal) {
    while (this.records.length < wanted) {
      const page = await this.#next({ limit: wanted - this.records.length }, signal);
      this.records = [...this.records, ...page.records];
      this.isDone = page.done;
      // Without progress, as when a partition has no leader, the user decides whether to go on.
      if (page.done || Number(page.scanned.records) === 0) return;
      this.changed();
    }
  }

  /** One round of the tail. While the node is away, it keeps its position and tries again. @param {AbortSignal} signal */
  async #follow(signal) {
    let hasRecords = false;
    try {
      const page = await this.#next({ limit: TAIL_SIZE }, signal);
      hasRecords = page.records.length > 0;
      this.#prepend(page.records.toReversed());
      if (page.stopped === "limit" || page.stopped === "bytes") await this.#skipToNewest(page, signal);
      this.error = null;
    } catch (error) {
      if (!(error instanceof ApiError) || !error.isTransient || signal.aborted) throw error;
      this.error = error;
    }
    this.changed();
    await pause(hasRecords ? TAIL_PAUSE_MS : TAIL_IDLE_PAUSE_MS);
  }

  /** @param {API.Record[]} records The newest first. */
  #prepend(records) {
    this.records = [...records, ...this.records].slice(0, TAIL_SIZE);
  }

  /** Moves to the end of the topic if that is far, and adds the newest of the records in between. @param {API.RecordPage} last @param {AbortSignal} signal */
  async #skipToNewest(last, signal) {
    const query = { ...this.query, ...PREVIEW };
    const end = await get("records", { ...query, limit: 1 }, { signal });
    // A partition without a position would lose its place, so the tail reads on in order.
    if (end.partitions.some(({ position }) => position === null)) return;
    const [from, to] = [last, end].map(({ partitions }) => {
      const positions = new Map(partitions.map(({ partition, position }) => [partition, BigInt(position ?? 0)]));
      return (/** @type {number} */ partition) => positions.get(partition) ?? 0n;
    });
    const behind = end.partitions.map(({ partition }) => partition).filter((one) => to(one) > from(one));
    if (behind.reduce((sum, one) => sum + to(one) - from(one), 0n) <= TAIL_BACKLOG_MAX) return;
    const wanted = { partition: behind.slice(0, TAIL_SIZE).map(String), order: "newest", limit: TAIL_SIZE };
    const { records } = await get("records", { ...query, from: undefined, ...wanted }, { signal });
    this.#prepend(
      records.filter((one) => BigInt(one.offset) >= from(one.partition) && BigInt(one.offset) < to(one.partition)),
    );
    this.cursor = end.cursor;
    this.hasSkipped = true;
  }

  /** @param {Query} limits @param {AbortSignal} signal */
  async #next(limits, signal) {
    const page = await get("records", { ...this.query, ...limits, cursor: this.cursor, ...PREVIEW }, {
      signal,
    });
    this.cursor = page.cursor;
    this.scanned.records += Number(page.scanned.records);
    this.scanned.bytes += Number(page.scanned.bytes);
    if (!this.isIncomplete && (page.warning || page.records.length > 0)) this.warning = page.warning;
    if (page.incomplete) this.isIncomplete = true;
    this.failedPartitions = page.partitions.filter(({ error }) => error);
    return page;
  }
}
