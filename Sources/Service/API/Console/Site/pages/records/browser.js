// Browses, searches and tails the records of a topic.

import { ApiError } from "../../core/api.js";
import { decode, hex } from "../../core/bytes.js";
import { curl } from "../../core/curl.js";
import { download, h, patch } from "../../core/dom.js";
import { bytes, dateTime, MISSING, plural } from "../../core/format.js";
import { noteProgress } from "../../core/router.js";
import { plainly } from "../../core/wording.js";
import { copyable, openDialog } from "../../ui/dialog.js";
import { empty, failure, loading } from "../../ui/states.js";
import { column, minor, numberColumn, table, wideColumn } from "../../ui/table.js";
import {
  badge,
  button,
  iconButton,
  linkButton,
  mono,
  muted,
  notice,
  noticeSlot,
  smallButton,
  status,
} from "../../ui/widgets.js";
import { exportMatches } from "./export.js";
import { columnPaths, recordQuery, RecordReader, standard } from "./reader.js";
import { decodedText, SCHEMA_TYPES, showRecord } from "./record.js";
import { changeSearch, searchForm } from "./search.js";

/** More characters than a row of the table can show. */
const PREVIEW_LENGTH = 300;

/** @param {API.RecordBytes | null} content */
export function preview(content) {
  if (content === null || content.size === 0) return muted(content ? "empty" : "null");
  const text = decodedText(content);
  const format = SCHEMA_TYPES[content.decoded?.type ?? ""];
  if (text !== null) return [format && [badge(format, "info"), " "], mono(text.slice(0, PREVIEW_LENGTH))];
  if (content.type === "BINARY") return [badge("Binary"), " ", mono(hex(decode(content).subarray(0, 48)))];
  return mono(content.data.slice(0, PREVIEW_LENGTH).replace(/\r?\n\s*/g, " "));
}

/** @param {string} path @param {number} index @returns {Column<API.Record>} */
const fieldColumn = (path, index) =>
  column(path, (record) => h("span.clipped.mono", record.columns?.[index]?.slice(0, PREVIEW_LENGTH) ?? muted(MISSING)));

/** @param {View} view @param {string} topic @returns {Columns<API.Record>} */
const columns = (view, topic) => [
  column("Time", (record) => linkButton(dateTime(record.timestamp), () => showRecord(view, topic, record))),
  minor(numberColumn("Partition", (record) => record.partition)),
  minor(numberColumn("Offset", (record) => record.offset)),
  minor(column("Key", (record) => h("span.clipped", preview(record.key)))),
  ...columnPaths(view).map(fieldColumn),
  columnPaths(view).length === 0 && wideColumn("Value", (record) => preview(record.value)),
  minor(numberColumn("Size", (record) => muted(record.value ? bytes(record.value.size) : "Tombstone"))),
];

/** Saves the records of the list as JSON lines. @param {string} topic @param {RecordReader} reader */
async function save(topic, reader) {
  try {
    const lines = (await standard(topic, reader.records)).map((record) => `${JSON.stringify(record)}\n`);
    download(`${topic}.jsonl`, lines.join(""));
  } catch (error) {
    if (!(error instanceof ApiError)) throw error;
    reader.error = error;
    reader.changed();
  }
}

/** @param {View} view @param {string} topic @param {RecordReader} reader */
function controls(view, topic, reader) {
  const { isReading, isTail, records, scanned, query } = reader;
  const command = () => copyable(curl({ method: "GET", path: "records", query }), "the curl command");
  const follow = () => changeSearch(view, { from: "tail", at: null, since: null, until: null });
  const searched = view.get("search") !== "";
  return h(
    "header",
    h(
      "div.actions",
      isTail &&
        (!isReading
          ? status("Paused", "plain")
          : reader.error
          ? status("Reconnecting", "warn")
          : status("Live", "good")),
      plural(records.length, "record"),
      searched && ` found in ${plural(scanned.records, "record")}, ${bytes(scanned.bytes)}`,
      reader.hasSkipped && " · a sample, because the topic is too fast to show all",
    ),
    h(
      "div.actions",
      !isTail && iconButton("undo", "Read again", () => view.set({})),
      iconButton(
        "code",
        "Show the curl command",
        () => openDialog("The same with curl", "form", h("div.body", command())),
      ),
      iconButton("download", "Download these records", () => save(topic, reader), records.length === 0),
      !isTail && smallButton("Export all", () => exportMatches(topic, query)),
      isReading
        ? button(isTail ? "Pause" : "Stop", () => reader.stop(), { kind: "small", icon: "pause" })
        : button(isTail ? "Resume" : "Follow live", isTail ? () => reader.read() : follow, {
          kind: "small",
          icon: "play",
        }),
    ),
  );
}

/** @param {View} view @param {string} topic @param {RecordReader} reader */
function results(view, topic, reader) {
  const { records, error, isReading, isTail, isDone, query, failedPartitions: failed } = reader;
  if (error?.status === 400 && records.length === 0) {
    return notice("bad", "The search is not valid: ", error.message.replace(/^\w*where: /, ""));
  }
  if (error && !isReading && records.length === 0) return h("div.card", failure(error, () => reader.read()));
  if (isReading && !reader.cursor && !error) return loading();
  const none = () => {
    const search = view.get("search");
    if ((query.text ?? query.regex) && /^(not\b|[(\s])*[\w.-]+\s*([=!<>]=|[<>])/.test(search)) {
      const asField = button("Search as a field", () => changeSearch(view, { match: "field" }));
      return empty("This text looks like a condition", "No record has had the text so far.", asField);
    }
    if (isTail) return empty("Waiting for records", "Records appear here as they are written.");
    if (!isDone) return empty(isReading ? "Searching" : "Nothing found so far");
    const isAll = Object.entries(query).every(([name, value]) =>
      ["topic", "order", "column", "key_as", "value_as"].includes(name) || value === undefined
    );
    const hint = "Follow it live to see new ones. An open transaction holds back all records from its start on.";
    return isAll ? empty("This topic has no records to read", hint) : empty("No records match");
  };
  const more = smallButton(records.length > 0 ? "Load more" : "Continue", () => reader.read());
  return [
    noticeSlot("bad", error && error.message),
    noticeSlot("warn", reader.warning),
    noticeSlot(
      "warn",
      failed.length > 0 &&
        `Partitions ${failed.map((one) => one.partition).join(", ")} cannot be read: ${plainly(failed[0].error ?? "")}`,
    ),
    h(
      "div.card.records",
      controls(view, topic, reader),
      records.length > 0 ? table("Records", records, columns(view, topic)) : none(),
      !isTail && !isDone && h("footer", isReading ? "Reading…" : more),
    ),
  ];
}

/** @param {View} view @param {string} topic */
export function recordsTab(view, topic) {
  const region = h("div.live");
  // A link from a broker that has failed says where its tail was. A reload must not return there.
  const cursor = view.get("cursor") || undefined;
  if (cursor) view.set({ cursor: "" });
  /** @type {RecordReader | undefined} */
  let reader;
  function restart() {
    const query = recordQuery(view, topic);
    if (reader?.isTail && reader.isReading && JSON.stringify(query) === JSON.stringify(reader.query)) return;
    reader?.stop();
    const next = reader = new RecordReader(query, () => {
      if (reader !== next) return;
      if (!view.signal.aborted) noteProgress({ cursor: next.isTail ? next.cursor : undefined });
      region.setAttribute("aria-busy", String(next.isReading && !next.cursor && !next.error));
      patch(region, results(view, topic, next));
    }, reader === undefined && query.from === "latest" ? cursor : undefined);
    next.read();
  }
  view.onRefresh(restart);
  view.signal.addEventListener("abort", () => reader?.stop());
  restart();
  return [searchForm(view), region];
}
