// Says which records a change of configs deletes.

import { get, optional, send } from "../../core/api.js";
import { bytes, count, duration, plural } from "../../core/format.js";
import { list } from "../../core/input.js";
import { may, rightsOn } from "../../core/rights.js";

/** The configs of a topic that decide what it deletes. Those of brokers have `log.` before these names. */
const NAMES = ["retention.ms", "retention.bytes", "cleanup.policy"];

/** A shorter retention is more often a missing unit than a plan. */
const RETENTION_USUAL_MS = 3_600_000;

/** A change of the brokers' configs is checked against so many of the largest topics. */
const TOPICS_CHECKED = 10;

/** @param {API.Config[]} configs @returns {Settings} */
const settingsOf = (configs) => Object.fromEntries(configs.map(({ name, value }) => [name, value]));

/** What a topic deletes. `Infinity` is no limit. @param {Settings} settings */
function policy(settings) {
  const kinds = list(settings["cleanup.policy"] ?? "delete");
  const limit = (/** @type {string} */ name) =>
    kinds.includes("delete") && /^\s*(\+?\d+|-0+)\s*$/.test(settings[name] ?? "")
      ? Math.abs(Number(settings[name]))
      : Infinity;
  return { kinds, ms: limit("retention.ms"), bytes: limit("retention.bytes") };
}

/** A warning if a retention is suspiciously short. @param {string | null | undefined} ms */
export function shortRetention(ms) {
  const limit = policy({ "retention.ms": ms }).ms;
  return limit < RETENTION_USUAL_MS ? [`Records will be kept for only ${duration(limit / 1000)}.`] : [];
}

/** The current offsets, because the figures of a topic may be some seconds old. @param {string} topic */
async function allPartitions(topic) {
  /** @type {API.Partition[]} */
  const all = [];
  while (true) {
    const page = await get("topics/{topic}/partitions", { topic, offset: all.length, limit: 1000 });
    all.push(...page.data);
    if (all.length >= page.total || page.data.length === 0) return all;
  }
}

/** @template Row @param {Row[]} rows @param {(row: Row) => number} figure */
const sum = (rows, figure) => rows.reduce((total, row) => total + figure(row), 0);

/** The records that a deletion removes. @param {API.RecordDeletion[]} rows */
export function deletedCount(rows) {
  return sum(rows, (row) => Math.max(0, Number(row.start_offset) - Number(row.start_offset_before)));
}

/** How many records are older than `ms`; null if that is not known. @param {string} topic @param {number} ms */
async function countOlder(topic, ms) {
  if (!(await rightsOn("TOPIC", topic))("DELETE")) return null;
  const body = { before_time: new Date(Math.max(0, Date.now() - ms)).toISOString(), dry_run: true };
  /** @type {API.RecordDeletionList | null} */
  const preview = await optional(send({ method: "POST", path: `topics/${topic}/delete-records`, body }));
  return !preview || preview.data.some(({ error }) => error) ? null : deletedCount(preview.data);
}

/** @param {string} topic @param {Settings} settings @param {Settings} changes */
async function lossesOfTopic(topic, settings, changes) {
  const [before, after] = [policy(settings), policy({ ...settings, ...changes })];
  const beginsCompaction = after.kinds.includes("compact") && !before.kinds.includes("compact");
  if (after.ms >= before.ms && after.bytes >= before.bytes && !beginsCompaction) return [];
  const partitions = await allPartitions(topic);
  const isKnown = partitions.every((one) => one.end_offset !== null && one.start_offset !== null);
  const total = sum(partitions, (one) => Number(one.end_offset) - Number(one.start_offset));
  if (isKnown && total === 0) return [];
  const records = isKnown ? `its ${plural(total, "record")}` : "its records";
  const losses = [];
  if (after.ms < before.ms) {
    // The API previews a deletion only for a topic that deletes.
    const lost = before.kinds.includes("delete") ? await countOlder(topic, after.ms) : null;
    const amount = lost === null ? "those" : `up to ${count(lost)}`;
    if (lost !== 0) losses.push(`${amount} of ${records} that are older than ${duration(after.ms / 1000)}`);
  }
  if (after.bytes < before.bytes) {
    const size = (/** @type {API.Partition} */ one) => Math.max(Number(one.bytes), Number(one.remote_bytes));
    const excess = sum(partitions, (one) => Math.max(0, size(one) - after.bytes));
    const amount = `about ${bytes(excess)} of ${bytes(sum(partitions, size))} now`;
    losses.push(`the oldest of ${records}, down to ${bytes(after.bytes)} in each partition: ${amount}`);
  }
  if (beginsCompaction) losses.push(`each of ${records} that is not the newest with its key`);
  return losses.map((loss) => `${topic} will delete ${loss}.`);
}

/** What a topic inherits from the brokers; undefined if that is not known. @param {string} name */
async function inherited(name) {
  if (!may.onCluster("DESCRIBE_CONFIGS")) return undefined;
  const configs = await get("configs", { type: "broker", name: (await get("session")).node_id });
  const settings = settingsOf(configs.data);
  if (name !== "retention.ms" || settings["log.retention.ms"]) return settings[`log.${name}`] ?? undefined;
  const minutes = settings["log.retention.minutes"] ?? Number(settings["log.retention.hours"]) * 60;
  return String(Number(minutes) * 60_000);
}

/** @param {string} topic @param {string} name @param {string | null} value */
async function lossesByTopicConfig(topic, name, value) {
  const after = value ?? await inherited(name);
  if (after === undefined) {
    const { records } = await get("topics/{topic}", { topic });
    return [`The brokers' default may keep less. ${topic} has ${count(records)} records, and may delete any of them.`];
  }
  const { data } = await get("configs", { type: "topic", name: topic });
  return await lossesOfTopic(topic, settingsOf(data), { [name]: after });
}

/** @param {string} name @param {string | null} value */
async function lossesByBrokerConfig(name, value) {
  const { data: topics, total } = await get("topics", { sort: "bytes", order: "desc", limit: TOPICS_CHECKED });
  const losses = [];
  for (const topic of topics) {
    const { data } = await get("configs", { type: "topic", name: topic.name });
    if (data.some((config) => config.name === name && config.own)) continue;
    if (value === null) {
      losses.push(`${topic.name} has ${count(topic.records)} records, and the default may keep less.`);
    } else losses.push(...await lossesOfTopic(topic.name, settingsOf(data), { [name]: value }));
  }
  const rest = total - topics.length;
  return rest > 0 ? [...losses, `${plural(rest, "smaller topic")} may also delete records.`] : losses;
}

/**
 * What the user must know before a config changes.
 * @param {ConfigOwner} owner @param {string} name @param {string | null} value Null for a reset.
 */
export async function losses(owner, name, value) {
  const ofTopic = NAMES.find((one) => name === (owner.type === "topic" ? one : `log.${one}`));
  if (!ofTopic) return [];
  const found = owner.type === "topic"
    ? await lossesByTopicConfig(owner.name ?? "", ofTopic, value)
    : await lossesByBrokerConfig(ofTopic, value);
  const short = ofTopic === "retention.ms" ? shortRetention(value) : [];
  return [...short, ...found, ...found.length > 0 ? ["Deleted records cannot be restored."] : []];
}
