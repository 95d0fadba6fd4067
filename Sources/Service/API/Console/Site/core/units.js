// Durations and sizes with units, such as 3d or 1.5GiB, as the commands take them.

import { byteRate, bytes, count, duration } from "./format.js";

const DURATIONS = { d: 86_400_000, h: 3_600_000, min: 60_000, s: 1000, ms: 1, m: 60_000, w: 604_800_000 };
const SIZES = {
  PiB: 2 ** 50,
  PB: 1e15,
  TiB: 2 ** 40,
  TB: 1e12,
  GiB: 2 ** 30,
  GB: 1e9,
  MiB: 2 ** 20,
  MB: 1e6,
  KiB: 1024,
  kB: 1000,
  B: 1,
};

/** The milliseconds in each unit of time. @type {Partial<Record<Unit, number>>} */
const MILLISECONDS = { milliseconds: 1, seconds: 1000, minutes: 60_000, hours: 3_600_000 };

/** The suffixes that fit a unit, each with its milliseconds or bytes. @param {Unit} unit */
const suffixes = (unit) => Object.entries(unit in MILLISECONDS ? DURATIONS : SIZES);

/** The unit of a config or a quota, which its name tells. @param {string} name @returns {Unit | undefined} */
export function unitOf(name) {
  // These names contain the names of users.
  if (name.startsWith("apus.account.")) return undefined;
  if (/\.(ms|relogin)$/.test(name)) return "milliseconds";
  if (/\.(seconds|secs)$/.test(name)) return "seconds";
  if (name.endsWith(".minutes")) return "minutes";
  if (name.endsWith(".hours")) return "hours";
  if (/(bytes\.per\.second|throttled\.rate|byte_rate)$/.test(name)) return "bytes per second";
  return /(^|\.)bytes(\.|$)|(buffer|receive)\.size$/.test(name) ? "bytes" : undefined;
}

/**
 * The number of units in a text: 259200000 for 3d in milliseconds. Null if its suffix does not fit, or if the result is
 * not whole. A text without a suffix remains, for the API to judge.
 * @param {string} text @param {Unit | undefined} unit
 */
export function inUnit(text, unit) {
  if (!unit || !/\d.*[a-z]\s*$/i.test(text)) return text;
  const bare = unit === "bytes per second" ? text.trim().replace(/\/s$/, "") : text.trim();
  const [, whole, places = "", suffix] = bare.match(/^(\d+)(?:\.(\d+))?\s*([a-z]+)$/i) ?? [];
  const factor = suffixes(unit).find(([name]) => name.toLowerCase() === suffix?.toLowerCase())?.[1];
  if (!factor) return null;
  const scaled = BigInt(whole + places) * BigInt(factor);
  const divisor = 10n ** BigInt(places.length) * BigInt(MILLISECONDS[unit] ?? 1);
  return scaled % divisor === 0n ? String(scaled / divisor) : null;
}

/** A number of units with the largest suffix that holds it exactly, for a field. @param {string} text @param {Unit} unit */
export function withSuffix(text, unit) {
  if (!/^[1-9]\d*$/.test(text)) return text;
  const smallest = BigInt(text) * BigInt(MILLISECONDS[unit] ?? 1);
  const fitting = suffixes(unit).find(([, factor]) => smallest % BigInt(factor) === 0n);
  return fitting ? `${smallest / BigInt(fitting[1])}${fitting[0]}` : text;
}

/** A number of units, rounded for reading. Empty for other texts, such as -1. @param {string} text @param {Unit | undefined} unit */
export function readable(text, unit) {
  if (!unit || !/^\d{1,18}$/.test(text.trim())) return "";
  const milliseconds = MILLISECONDS[unit];
  if (milliseconds) return duration(Number(text) * milliseconds / 1000);
  return unit === "bytes" ? bytes(text) : byteRate(text);
}

/** What a field with this unit takes. @param {Unit} unit */
export function expectation(unit) {
  return `A whole number of ${unit}, or one with a unit, such as ${
    unit in MILLISECONDS ? "12h or 3d" : "10MB or 1GiB"
  }.`;
}

/** What a typed text means, or what the field takes. @param {string} text @param {Unit} unit */
export function meaning(text, unit) {
  const number = inUnit(text, unit)?.trim() ?? "";
  return readable(number, unit) ? `${readable(number, unit)} (${count(number)} ${unit})` : expectation(unit);
}
