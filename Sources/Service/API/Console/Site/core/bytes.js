// Conversions of the bytes of keys, values and headers.

/** The UTF-8 of a text in base64. @param {string} text */
export function base64(text) {
  return btoa(Array.from(new TextEncoder().encode(text), (byte) => String.fromCharCode(byte)).join(""));
}

/** @param {API.RecordBytes} bytes */
export function decode({ type, data }) {
  return type === "STRING" ? new TextEncoder().encode(data) : Uint8Array.from(atob(data), (c) => c.charCodeAt(0));
}

/** @param {Uint8Array} bytes */
export function hex(bytes) {
  return Array.from(bytes, (byte) => byte.toString(16).padStart(2, "0")).join(" ");
}

/** Lines of position, 16 bytes in hex and the same in ASCII. @param {Uint8Array} bytes */
export function hexDump(bytes) {
  const lines = [];
  for (let position = 0; position < bytes.length; position += 16) {
    const line = bytes.subarray(position, position + 16);
    const letters = Array.from(line, (byte) => byte >= 32 && byte < 127 ? String.fromCharCode(byte) : ".").join("");
    lines.push(`${position.toString(16).padStart(6, "0")}  ${hex(line).padEnd(47)}  ${letters}`);
  }
  return lines.join("\n");
}
