// Turns the texts of a form into the values of a request. The API judges them, so what is malformed is passed on.

/** An integer, or undefined for an empty field. @param {string} text */
export function integer(text) {
  if (text.trim() === "") return undefined;
  return /^-?\d{1,15}$/.test(text.trim()) ? Number(text) : text.trim();
}

/** Words that commas or spaces separate. @param {string} text */
export const list = (text) => text.split(/[\s,]+/).filter(Boolean);

/** A list of integers, or undefined for an empty field. @param {string} text */
export const integers = (text) => text.trim() === "" ? undefined : list(text).map(integer);

/** Lines of `name=value`. A line without `=` has the value null. @param {string} text @returns {[string, string | null][]} */
export function pairs(text) {
  return text.split("\n").filter((line) => line.trim() !== "").map((line) => {
    const at = line.indexOf("=");
    return at < 0 ? [line.trim(), null] : [line.slice(0, at).trim(), line.slice(at + 1)];
  });
}

/** Lines of `name=value` as an object. @param {string} text */
export function dictionary(text) {
  return Object.fromEntries(pairs(text).map(([name, value]) => [name, value?.trim() ?? ""]));
}

/** A time in ISO 8601, or undefined for an empty field. @param {string} text */
export function instant(text) {
  return Number.isNaN(Date.parse(text)) ? text || undefined : new Date(text).toISOString();
}
