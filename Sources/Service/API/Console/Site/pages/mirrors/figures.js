// The figures that a mirror and its topics have in common.

import { count, MISSING, percent } from "../../core/format.js";
import { column, numberColumn, textColumn } from "../../ui/table.js";
import { badge, meter, muted, status } from "../../ui/widgets.js";

/** @type {Record<string, Tone>} */
const TONES = { mirroring: "good", paused: "warn", failed: "bad", promoted: "plain" };

/** @param {Copy} copy */
export const stateOf = ({ state }) => status(state, TONES[state] ?? "info");

/** With nothing to copy, the API reports no lag and full progress. @param {Copy} copy */
export const isIdle = (copy) => copy.state === "promoted" || ("topic_count" in copy && copy.topic_count === 0);

/** @param {Copy} copy */
export const isKnown = (copy) => !isIdle(copy) && copy.lag_records !== null;

/** @param {Copy} copy */
export const lagOf = (copy) =>
  isKnown(copy) ? count(copy.lag_records) : isIdle(copy) ? MISSING : badge("Unknown", "warn");

/** While the lag is unknown, the last progress counts only if it does not look complete. @param {Copy} copy */
export function progressOf(copy) {
  const { progress } = copy;
  if (progress === null || !(isKnown(copy) || progress < 1)) return null;
  /** @type {Tone} */
  const tone = isKnown(copy) ? "info" : "plain";
  return { fraction: progress, text: percent(Math.floor(progress * 1000) / 10), tone };
}

/** @type {Column<Copy>[]} */
export const copyColumns = [
  column("State", stateOf),
  {
    title: "Progress",
    kind: "number",
    cell(copy) {
      const shown = progressOf(copy);
      return shown ? [shown.text, meter(shown.fraction, shown.tone)] : muted(MISSING);
    },
  },
  numberColumn("Lag", lagOf),
];

/** @type {Column<API.MirrorOmission>[]} */
export const omissionColumns = [
  textColumn("Not copied", ({ name, fault }) => [name, " ", fault && badge("Fault", "bad")]),
  column("Kind", ({ kind }) => kind),
  textColumn("Reason", ({ reason }) => reason),
];
