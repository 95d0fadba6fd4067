// Numbers and times as text. A figure that is missing is a dash, never a zero.

import { wallTime, zoneOffset } from "./zone.js";

export const MISSING = "–";

/** @param {(value: number) => string} format @returns {(value: Figure) => string} */
const known = (format) => (value) => value === null || value === undefined ? MISSING : format(Number(value));

/** Three significant digits. @param {number} value */
const rounded = (value) => String(Number(value.toPrecision(3)));

/** @param {number} value @param {string[]} units */
function scaled(value, units) {
  let index = 0;
  for (; Math.abs(value) >= 999.5 && index < units.length - 1; index++) value /= 1000;
  return rounded(index === 0 ? Math.round(value * 10) / 10 : value) + units[index];
}

/** An integer with all its digits. @param {Figure} value */
export function count(value) {
  if (value === null || value === undefined) return MISSING;
  return (typeof value === "string" ? BigInt(value) : Math.round(value)).toLocaleString("en-US");
}

export const compact = known((value) => scaled(value, ["", "k", "M", "G", "T", "P", "E"]));
export const bytes = known((value) => scaled(Math.round(value), [" B", " kB", " MB", " GB", " TB", " PB", " EB"]));
export const byteRate = known((value) => `${bytes(value)}/s`);
export const rate = known((value) => `${compact(value)}/s`);

/** Rounds down, so that an outage never looks like 100 %. */
export const percent = known((value) => `${Math.floor(value * 1000 + 1e-6) / 1000}%`);

/** A number of seconds, in at most two units. */
export const duration = known((seconds) => {
  if (seconds > 0 && seconds < 0.9995) return `${rounded(seconds * 1000)} ms`;
  if (seconds < 59.5) return `${Number(seconds.toFixed(seconds < 10 ? 1 : 0))} s`;
  /** @type {[number, string, number, string]} */
  const [large, unit, small, rest] = seconds < 3600
    ? [60, "min", 1, "s"]
    : seconds < 86_400
    ? [3600, "h", 60, "min"]
    : [86_400, "d", 3600, "h"];
  const whole = Math.round(seconds);
  const remainder = Math.floor(whole % large / small);
  return `${count(Math.floor(whole / large))} ${unit}${remainder > 0 ? ` ${remainder} ${rest}` : ""}`;
});

/** The time of day with its zone. @param {string | number} time */
export function clock(time) {
  const date = new Date(time);
  return `${wallTime(date).slice(-8)} ${zoneOffset(date)}`;
}

/** The date and time with its zone. @param {string | null | undefined} time */
export function dateTime(time, { hasSeconds = true } = {}) {
  if (!time) return MISSING;
  const date = new Date(time);
  const text = wallTime(date).replace("T", " ");
  return text ? `${hasSeconds ? text : text.slice(0, -3)} ${zoneOffset(date)}` : time;
}

/** @param {Figure} number @param {string} noun */
export const plural = (number, noun) => `${count(number)} ${noun}${Number(number) === 1 ? "" : "s"}`;

/** `PREPARING_REBALANCE` or `PreparingRebalance` as "Preparing rebalance". @param {string} name */
export function words(name) {
  const text = name.replace(/([a-z])([A-Z])/g, "$1 $2").replace(/[_-]/g, " ").toLowerCase();
  return text.charAt(0).toUpperCase() + text.slice(1);
}
