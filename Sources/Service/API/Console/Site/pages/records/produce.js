// Writes a record.

import { ApiError } from "../../core/api.js";
import { base64 } from "../../core/bytes.js";
import { cluster } from "../../core/cluster.js";
import { h } from "../../core/dom.js";
import { plural } from "../../core/format.js";
import { integer, pairs } from "../../core/input.js";
import { tokens, tree, Verbatim } from "../../core/json.js";
import { change, post } from "../../ui/change.js";
import { indented } from "../../ui/code.js";
import { openDialog } from "../../ui/dialog.js";
import { loading } from "../../ui/states.js";
import { outlinesOfTopic } from "../schemas/outline.js";

/** JSON is sent as text, so that its numbers and spaces arrive as they were typed. @type {Choices} */
const TYPES = [["STRING", "Text or JSON"], ["SCHEMA", "JSON for a schema"], ["BINARY", "Base64"], ["", "Null"]];

/** @param {string} topic @param {object} body @returns {Call} */
function produceCall(topic, body) {
  return post(`/v3/clusters/${cluster.overview?.cluster_id}/topics/${encodeURIComponent(topic)}/records`, body);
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

/**
 * Avro's standard JSON with readable values. Unions keep their wrappers, or the node could choose another branch.
 * @param {Tree} standard @param {Tree} readable @returns {string}
 */
function merged(standard, readable) {
  // A decimal of over 128 bytes is shown in hex, which the node does not read.
  if (typeof readable === "string" && readable.length > 258) readable = standard;
  if (typeof standard === "string") return String(readable);
  const names = Object.keys(standard);
  // Debezium's decimal of a variable scale is a record.
  if (typeof readable === "string" && names.length > 1) return readable;
  const isWrapper = names.length === 1 && names[0] !== Object.keys(readable).join();
  const value = (/** @type {string} */ name) => merged(standard[name], isWrapper ? readable : Object(readable)[name]);
  return Array.isArray(standard)
    ? `[${names.map(value)}]`
    : `{${names.map((name) => `${JSON.stringify(name)}:${value(name)}`)}}`;
}

/** @param {API.RecordBytes | null} given @param {RegExp} others What its field would change. @param {API.DecodedData} [shown] @returns {Draft} */
function draftOf(given, others, shown) {
  if (given === null) return { type: "" };
  const { data, schema_id, message } = given.decoded ?? {};
  if (typeof data === "string") {
    const text = shown?.type === "AVRO" && shown.data ? merged(tree(data), tree(String(shown.data))) : data;
    return { type: "SCHEMA", text, schema: String(schema_id), message };
  }
  return isPlain(given, others) ? { type: "STRING", text: given.data } : { type: "BINARY", text: encoded(given) ?? "" };
}

/** @param {API.SchemaOutline} outline @returns {Draft} */
const exampleOf = ({ subject, example }) => ({ type: "SCHEMA", text: example ?? "", schema: subject });

/** The fields of a key or a value. @param {"key" | "value"} name @param {Draft} draft @returns {Field[]} */
function partFields(name, { type, text = "", schema, message }) {
  const label = name === "key" ? "Key" : "Value";
  const hasSchema = (/** @type {Values} */ values) => values[`${name}Type`] === "SCHEMA";
  return [
    { name: `${name}Type`, label: `${label} as`, options: TYPES, value: type, short: true },
    {
      name: `${name}Schema`,
      label: `${label} schema`,
      short: true,
      placeholder: `The topic's -${name}`,
      hint: "An id, or a subject.",
      value: schema,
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
      rows: type === "SCHEMA" ? 10 : 6,
      value: name === "value" && type === "SCHEMA" ? indented(text) : text,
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

/** Begins with examples of the topic's schemas, if it has any. @param {string} topic */
export async function produce(topic) {
  const title = `Produce to ${topic}`;
  const waiting = openDialog(title, "form", h("div.body", loading()));
  let key, value, warning;
  try {
    ({ key, value } = await outlinesOfTopic(topic));
    warning = value && `The topic has the schema ${value.subject}. Its consumers may fail on plain text.`;
  } catch (error) {
    if (!(error instanceof ApiError)) throw error;
    // A node without a registry answers 404.
    if (error.status !== 404) warning = `The topic may have a schema, which could not be loaded: ${error.message}`;
  }
  if (!waiting.open) return;
  waiting.close();
  compose(topic, {
    title,
    key: key ? exampleOf(key) : { type: "" },
    value: value ? exampleOf(value) : { type: "STRING" },
    warning,
  });
}

/** Begins with a record, which may go to any topic. @param {string} topic @param {API.Record} record @param {API.Record} readable */
export function editAndSend(topic, record, readable) {
  compose(topic, {
    title: "Edit and send",
    asksForTopic: true,
    key: draftOf(record.key, /[\0\r\n]/, readable.key?.decoded),
    value: draftOf(record.value, /[\0\r]/, readable.value?.decoded),
    // A record that is encoded again names its schema before its data.
    headers: record.headers.filter(({ name }) => {
      const part = /^__(key|value)_schema_id$/.exec(name.data)?.[1];
      return !part || record[part === "key" ? "key" : "value"]?.decoded?.data === undefined;
    }),
  });
}

/**
 * The dialog of a new record.
 * @param {string} topic
 * @param {RecordDraft} start
 */
function compose(topic, { title, key, value, headers = [], asksForTopic, warning }) {
  const kept = headers.filter(({ name, value }) =>
    !isPlain(name, /^$|^\s|\s$|[=\0\r\n]/) || value && !isPlain(value, /^\s|\s$|[\0\r\n]/)
  );
  const lines = headers.filter((one) => !kept.includes(one)).map(({ name, value }) =>
    name.data + (value ? `=${value.data}` : "")
  );
  change({
    title,
    fields: [
      ...asksForTopic ? [{ name: "topic", label: "Topic", value: topic, required: true, half: true }] : [],
      {
        name: "partition",
        label: "Partition",
        type: "integer",
        placeholder: "By the key",
        half: asksForTopic || !key.type,
      },
      ...partFields("key", key),
      ...partFields("value", value),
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
    warnings: ({ valueType }) => warning && valueType === "STRING" ? [warning] : [],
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
