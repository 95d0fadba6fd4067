// One record in full.

import { ApiError, get, optional } from "../../core/api.js";
import { decode, hex, hexDump } from "../../core/bytes.js";
import { download, fill, h } from "../../core/dom.js";
import { bytes, dateTime } from "../../core/format.js";
import { may, rightsOn } from "../../core/rights.js";
import { href } from "../../core/router.js";
import { highlighted } from "../../ui/code.js";
import { copyable, openDialog } from "../../ui/dialog.js";
import { failure, loading } from "../../ui/states.js";
import { table, textColumn } from "../../ui/table.js";
import { button, facts, iconButton, link, mono, muted, name } from "../../ui/widgets.js";
import { editAndSend, produceAgain } from "./produce.js";
import { readings, standard, whole } from "./reader.js";

/** A browser lays out longer texts too slowly. The download has everything. */
const SHOWN_BYTES = { STRING: 200_000, BINARY: 16_384 };

/** @type {Record<string, string>} */
export const SCHEMA_TYPES = { AVRO: "Avro", PROTOBUF: "Protobuf", JSONSCHEMA: "JSON Schema" };

/** Text, hex and UUIDs without a schema lose their quotes. @param {API.RecordBytes} content @returns {string | null} */
export function decodedText({ decoded: { data, schema_id, truncated } = {} }) {
  if (typeof data !== "string") return null;
  return schema_id === undefined && !truncated && data.startsWith('"') ? JSON.parse(data) : data;
}

/** @param {API.DecodedData} decoded */
function schemaLink({ subject, version, message }) {
  return subject !== undefined &&
    link(`${name(subject)}, version ${version}`, "subject", { name: subject, version, message });
}

/** @param {string} title @param {API.RecordBytes | null} content @param {string} file The name of its download. */
function part(title, content, file) {
  if (content === null || content.size === 0) {
    return h("div.actions", h("h3", title), muted(content ? "empty" : "null"));
  }
  const { type = "", schema_id, error } = content.decoded ?? {};
  const text = decodedText(content) ?? (content.type === "STRING" && !error ? content.data : null);
  const limit = SHOWN_BYTES[text === null ? "BINARY" : "STRING"];
  const isText = text !== null;
  const shown = isText ? highlighted(text.slice(0, limit)) : hexDump(decode(content).subarray(0, limit));
  return h(
    "div",
    h(
      "div.actions",
      h("h3", title),
      muted(
        bytes(content.size),
        schema_id !== undefined && `, ${SCHEMA_TYPES[type]} with schema ${schema_id}`,
        error ? `, not decoded: ${error}` : !isText && ", not UTF-8",
        (text?.length ?? content.size) > limit && "; only the beginning is shown",
      ),
      content.decoded && schemaLink(content.decoded),
      iconButton("download", `Download the ${title.toLowerCase()}`, () => download(file, decode(content))),
    ),
    copyable(
      text ?? content.data,
      `the ${title.toLowerCase()}${isText || content.type === "STRING" ? "" : " in base64"}`,
      shown,
    ),
  );
}

/** @param {API.RecordBytes | null} content */
function headerText(content) {
  if (content === null) return muted("null");
  return content.type === "STRING" ? mono(name(content.data)) : mono(muted("hex "), hex(decode(content)));
}

/** @param {string} topic @param {API.Record} record */
function details(topic, record) {
  const file = `${topic}-${record.partition}-${record.offset}`;
  return [
    facts([
      ["Time", [dateTime(record.timestamp), muted(` · ${record.timestamp_ms}`)]],
      ["Partition", record.partition],
      ["Offset", record.offset],
    ]),
    part("Key", record.key, `${file}.key`),
    part("Value", record.value, `${file}.value`),
    record.headers.length > 0 && h(
      "div.card",
      table("Headers", record.headers, [
        textColumn("Header", (header) => headerText(header.name)),
        textColumn("Value", (header) => headerText(header.value)),
      ]),
    ),
  ];
}

/** @param {View} view @param {string} topic @param {API.Record} listed May be cut off. */
export async function showRecord(view, topic, listed) {
  const { partition, offset } = listed;
  const body = h("div.body", { tabindex: 0 }, loading());
  const display = { ...readings(view), columns: view.get("columns") || null };
  const url = href("topic", { name: topic, partitions: partition, from: "offset", at: offset, ...display });
  const footer = h("footer", h("a.button", { href: url }, "Read from here"));
  const dialog = openDialog(`${topic}-${partition} at ${offset}`, "drawer", body, footer);
  try {
    const record = await whole(view, topic, listed);
    fill(body, details(topic, record));
    if (record.headers.some(({ name }) => name.type === "BINARY")) return;
    const editable = may.onSomeTopic("WRITE") && await optional(standard(topic, [record]));
    const isWritable = (await rightsOn("TOPIC", topic))("WRITE") &&
      !(await optional(get("topics/{topic}", { topic })))?.read_only;
    // The buttons appear together, so that neither moves under the pointer.
    if (editable) {
      footer.append(button("Edit and send", () => {
        dialog.close();
        editAndSend(topic, editable[0], record);
      }));
    }
    if (!isWritable) return;
    footer.append(button("Produce again", () => {
      dialog.close();
      produceAgain(topic, record);
    }));
  } catch (error) {
    if (!(error instanceof ApiError)) throw error;
    fill(
      body,
      failure(error, () => {
        dialog.close();
        showRecord(view, topic, listed);
      }),
    );
  }
}
