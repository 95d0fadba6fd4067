// Writes a record.

import { ApiError } from "../../core/api.js";
import { base64 } from "../../core/bytes.js";
import { cluster } from "../../core/cluster.js";
import { integer, pairs } from "../../core/input.js";
import { change } from "../../ui/change.js";

/** JSON is sent as text, so that its numbers and spaces arrive as they were typed. @type {[string, string][]} */
const TYPES = [["STRING", "Text or JSON"], ["BINARY", "Base64"], ["", "Null"]];

/** @param {string} topic @param {object} body @returns {Call} */
function produceCall(topic, body) {
  return { method: "POST", path: `/v3/clusters/${cluster.overview?.cluster_id}/topics/${topic}/records`, body };
}

/** The status of the response is 200 also if the record was refused. @param {API.ProduceResponse} result */
function done({ error_code, message, partition_id, offset }) {
  if (error_code !== 200) throw new ApiError(400, message ?? `The record was refused with code ${error_code}.`);
  return `Wrote offset ${offset} of partition ${partition_id}.`;
}

/** @param {string} topic */
export function produce(topic) {
  const content = (/** @type {string} */ type, /** @type {string} */ data) =>
    type ? { type, data: type === "BINARY" ? data.trim() : data } : undefined;
  change({
    title: `Produce to ${topic}`,
    fields: [
      { name: "keyType", label: "Key as", options: [["", "Null"], ...TYPES.slice(0, 2)], short: true },
      { name: "valueType", label: "Value as", options: TYPES, value: "STRING", short: true },
      { name: "partition", label: "Partition", type: "integer", placeholder: "By the key", short: true },
      { name: "key", label: "Key", when: ({ keyType }) => keyType !== "" },
      { name: "value", label: "Value", type: "lines", when: ({ valueType }) => valueType !== "" },
      {
        name: "headers",
        label: "Headers",
        type: "lines",
        hint: "One name=value a line. A name alone has a null value.",
      },
    ],
    submit: "Produce",
    call: ({ partition, keyType, key, valueType, value, headers }) =>
      produceCall(topic, {
        partition_id: integer(partition),
        key: content(keyType, key),
        value: content(valueType, value),
        headers: pairs(headers).map(([name, text]) => ({ name, value: text === null ? null : base64(text) })),
      }),
    done,
  });
}

/** Writes the same bytes as a new record. @param {string} topic @param {API.Record} record */
export function produceAgain(topic, { partition, key, value, headers }) {
  const content = (/** @type {API.RecordBytes | null} */ bytes) =>
    bytes ? { type: bytes.type, data: bytes.data } : undefined;
  const encoded = (/** @type {API.RecordBytes | null} */ bytes) =>
    bytes && (bytes.type === "STRING" ? base64(bytes.data) : bytes.data);
  change({
    title: "Produce again",
    text: `This appends a record with the same key, value and headers to ${topic}-${partition}.`,
    submit: "Produce",
    call: () =>
      produceCall(topic, {
        partition_id: partition,
        key: content(key),
        value: content(value),
        headers: headers.map(({ name, value }) => ({ name: name.data, value: encoded(value) })),
      }),
    done,
  });
}
