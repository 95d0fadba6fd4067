// Writes a record.

import { ApiError } from "../../core/api.js";
import { base64 } from "../../core/bytes.js";
import { cluster } from "../../core/cluster.js";
import { plural } from "../../core/format.js";
import { integer, pairs } from "../../core/input.js";
import { tokens, Verbatim } from "../../core/json.js";
import { change } from "../../ui/change.js";
import { indented } from "../../ui/code.js";

/** JSON is sent as text, so that its numbers and spaces arrive as they were typed. @type {[string, string][]} */
const TYPES = [["STRING", "Text or JSON"], ["SCHEMA", "JSON for a schema"], ["BINARY", "Base64"], ["", "Null"]];

/** @param {string} topic @param {object} body @returns {Call} */
function produceCall(topic, body) {
  return {
    method: "POST",
    path: `/v3/clusters/${cluster.overview?.cluster_id}/topics/${encodeURIComponent(topic)}/records`,
    body,
  };
}

/** The status of the response is 200 also if the record was refused. @param {API.ProduceResponse} result */
function done({ error_code, message, partition_id, offset }) {
  if (error_code !== 200) throw new ApiError(400, message ?? `The record was refused with code ${error_code}.`);
  return `Wrote offset ${offset} of partition ${partition_id}.`;
}

/** @param {API.RecordBytes | null} bytes */
const encoded = (bytes) => bytes && (bytes.type === "STRING" ? base64(bytes.data) : bytes.data);

/** Text that a field does not change. @param {API.RecordBytes} bytes @param {RegExp} others */
const isPlain = ({ type, data }, others) => type === "STRING" && !others.test(data);

/** The fields of a key or a value. @param {"key" | "value"} name @param {API.RecordBytes | null} [given] @returns {Field[]} */
function partFields(name, given) {
  const label = name === "key" ? "Key" : "Value";
  const { data, schema_id, message } = given?.decoded ?? {};
  const isText = given && isPlain(given, name === "key" ? /[\0\r\n]/ : /[\0\r]/);
  const usual = given === undefined && name === "value" ? "STRING" : "";
  const type = typeof data === "string" ? "SCHEMA" : isText ? "STRING" : given ? "BINARY" : usual;
  const value = typeof data === "string" ? data : isText ? given.data : encoded(given ?? null) ?? "";
  const hasSchema = (/** @type {Values} */ values) => values[`${name}Type`] === "SCHEMA";
  return [
    { name: `${name}Type`, label: `${label} as`, options: TYPES, value: type, short: true },
    {
      name: `${name}Schema`,
      label: `${label} schema`,
      short: true,
      placeholder: `The topic's -${name}`,
      hint: "An id, or a subject.",
      value: type === "SCHEMA" ? String(schema_id) : "",
      when: hasSchema,
    },
    {
      name: `${name}Message`,
      label: `${label} message`,
      short: true,
      hint: "Only for Protobuf.",
      placeholder: "The first",
      value: message,
      when: hasSchema,
    },
    {
      name,
      label,
      type: name === "key" ? "text" : "lines",
      rows: 6,
      value: name === "value" && type === "SCHEMA" ? indented(value) : value,
      when: (values) => values[`${name}Type`] !== "",
      // The text becomes a part of the body as it is.
      problem: (text, values) => hasSchema(values) && !tokens(text) ? "This is not JSON." : "",
    },
  ];
}

/** @param {"key" | "value"} name @param {Values} values */
function content(name, values) {
  const [type, schema, message, data] = ["Type", "Schema", "Message", ""].map((field) => values[name + field]);
  if (type !== "SCHEMA") return type ? { type, data: type === "BINARY" ? data.trim() : data } : undefined;
  const choice = /^\d+$/.test(schema.trim())
    ? { schema_id: Number(schema) }
    : { subject: schema.trim() || `${values.topic}-${name}` };
  return { ...choice, message: message.trim() || undefined, data: data ? new Verbatim(data) : undefined };
}

/** @param {string} topic @param {API.Record} [record] What the fields begin with. It may go to any topic. */
export function produce(topic, record) {
  // A record that is encoded again names its schema before its data.
  const all = (record?.headers ?? []).filter(({ name }) => {
    const part = /^__(key|value)_schema_id$/.exec(name.data)?.[1];
    return !part || record?.[part === "key" ? "key" : "value"]?.decoded?.data === undefined;
  });
  const kept = all.filter(({ name, value }) =>
    !isPlain(name, /^$|^\s|\s$|[=\0\r\n]/) || value && !isPlain(value, /^\s|\s$|[\0\r\n]/)
  );
  const lines = all.filter((one) => !kept.includes(one)).map(({ name, value }) =>
    name.data + (value ? `=${value.data}` : "")
  );
  change({
    title: record ? "Edit and send" : `Produce to ${topic}`,
    fields: [
      ...record ? [{ name: "topic", label: "Topic", value: topic, required: true, half: true }] : [],
      { name: "partition", label: "Partition", type: "integer", placeholder: "By the key", half: true },
      ...partFields("key", record?.key),
      ...partFields("value", record?.value),
      {
        name: "headers",
        label: "Headers",
        type: "lines",
        value: lines.join("\n"),
        hint: "One name=value a line. A name alone has a null value." +
          (kept.length > 0 ? ` ${plural(kept.length, "other header")} that are not plain text follow unchanged.` : ""),
      },
    ],
    submit: "Produce",
    call(given) {
      const values = { ...given, topic: given.topic?.trim() ?? topic };
      return produceCall(values.topic, {
        partition_id: integer(given.partition),
        key: content("key", values),
        value: content("value", values),
        headers: [
          ...pairs(given.headers).map(([name, text]) => ({ name, value: text === null ? null : base64(text) })),
          ...kept.map(({ name, value }) => ({ name: name.data, value: encoded(value) })),
        ],
      });
    },
    done,
  });
}

/** Writes the same bytes as a new record. @param {string} topic @param {API.Record} record */
export function produceAgain(topic, { partition, key, value, headers }) {
  const same = (/** @type {API.RecordBytes | null} */ bytes) =>
    bytes ? { type: bytes.type, data: bytes.data } : undefined;
  change({
    title: "Produce again",
    text: `This appends a record with the same key, value and headers to ${topic}-${partition}.`,
    submit: "Produce",
    call: () =>
      produceCall(topic, {
        partition_id: partition,
        key: same(key),
        value: same(value),
        headers: headers.map(({ name, value }) => ({ name: name.data, value: encoded(value) })),
      }),
    done,
  });
}
