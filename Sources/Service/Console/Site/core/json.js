// Reads JSON without rounding its integers, which `JSON.parse` does above 2^53.

const TOKEN = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*|true|false|null|[{}[\],:]/g;

/** The tokens of a JSON text as they were written, or null if it is not JSON. @param {string} text */
export function tokens(text) {
  try {
    JSON.parse(text);
  } catch {
    return null;
  }
  return text.match(TOKEN);
}

/** Parses JSON. Integers that a number cannot hold become strings. @param {string} text @returns {unknown} */
export function parse(text) {
  const exact = (/** @type {string} */ token) =>
    /^-?\d{16,}$/.test(token) && !Number.isSafeInteger(Number(token)) ? `"${token}"` : token;
  return JSON.parse(/[:,[]\s*-?\d{16}/.test(text) ? text.replace(TOKEN, exact) : text);
}
