// Says which records a change of configs can lose.

import { get } from "../../core/api.js";
import { duration } from "../../core/format.js";

/** A shorter retention is more often a missing unit than a plan. */
const RETENTION_USUAL_MS = 3_600_000;

/** A warning if a retention is suspiciously short. @param {string | null | undefined} text */
export function shortRetention(text) {
  const ms = /^\s*(\+?\d+|-0+)\s*$/.test(text ?? "") ? Math.abs(Number(text)) : Infinity;
  return ms < RETENTION_USUAL_MS ? [`Records will be kept for only ${duration(ms / 1000)}.`] : [];
}

/** The records that a deletion removes. @param {API.RecordDeletion[]} rows */
export function deletedCount(rows) {
  return rows.reduce(
    (total, row) => total + Math.max(0, Number(row.start_offset) - Number(row.start_offset_before)),
    0,
  );
}

/**
 * What the user must know before a config changes.
 * @param {ConfigOwner} owner @param {string} config @param {string | null} value Null for a reset.
 */
export async function losses(owner, config, value) {
  const { data } = await get("configs/losses", { ...owner, config, value });
  return [...["retention.ms", "log.retention.ms"].includes(config) ? shortRetention(value) : [], ...data];
}
