// What accounts and topics have used.

import { get } from "../core/api.js";
import { h } from "../core/dom.js";
import { bytes, dateTime } from "../core/format.js";
import { saveResponse } from "../ui/dialog.js";
import { live } from "../ui/live.js";
import { empty } from "../ui/states.js";
import {
  choice,
  column,
  localPage,
  minor,
  numberColumn,
  pagedTable,
  searchField,
  textColumn,
  toolbar,
} from "../ui/table.js";
import { button, heading, meter, noticeSlot, stats } from "../ui/widgets.js";

const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;

/** @type {Choices} */
const PERIODS = [
  ["", "The last 24 hours"],
  ["7", "The last 7 days"],
  ["30", "The last 30 days"],
  ["month", "This month (UTC)"],
  ["last-month", "Last month (UTC)"],
];

/** @param {string} name @returns {Query} */
function period(name) {
  const now = new Date();
  const month = (/** @type {number} */ step) =>
    new Date(Date.UTC(now.getUTCFullYear(), now.getUTCMonth() + step)).toISOString();
  if (name === "month") return { from: month(0) };
  if (name === "last-month") return { from: month(-1), to: month(0) };
  const days = Math.min(Math.abs(Number(name)), 99);
  return { from: days ? new Date(now.getTime() - days * DAY_MS).toISOString() : undefined };
}

/** @param {View} view @returns {Query} */
function query(view) {
  return { by: (view.get("by") || "account,topic").split(","), ...period(view.get("days")) };
}

/** Such as "3 GB-hours". @param {API.Int64} value */
const byteHours = (value) => `${bytes(value).replace(/ B$/, " byte")}-hours`;

/** @param {View} view @param {API.UsageStatement} usage */
function statement(view, { total, hours, data }) {
  /** @param {"elastic_bytes_in" | "elastic_bytes_out"} figure */
  const elastic = (figure) =>
    hours.some((hour) => hour[figure] !== null) &&
    `${bytes(hours.reduce((sum, hour) => sum + Number(hour[figure]), 0))} elastic`;
  const rows = data.toSorted((a, b) =>
    (b.start ?? "").localeCompare(a.start ?? "") || Number(b.bytes_in) - Number(a.bytes_in)
  );
  const largest = data.reduce((most, row) => Math.max(most, Number(row.bytes_in)), 0);
  const has = (/** @type {"start" | "account" | "topic"} */ column) => data.some((row) => row[column] !== null);
  const short = hours.filter(({ start, complete }) => !complete && Date.parse(start) + HOUR_MS < Date.now());
  const starts = short.slice(-3).map(({ start }) => dateTime(start, { hasSeconds: false })).join(", ");
  return [
    noticeSlot(
      "info",
      short.length > 0 &&
        `The totals may be too low. A broker has lost or not yet written counts of ${
          short.length === 1 ? "the hour" : `${short.length} hours, such as those`
        } from ${starts}.`,
    ),
    stats([
      { label: "Produced", value: bytes(total.bytes_in), note: elastic("elastic_bytes_in") },
      { label: "Fetched", value: bytes(total.bytes_out), note: elastic("elastic_bytes_out") },
      { label: "Across zones", value: bytes(total.bytes_across_zones), note: "to consumers and followers" },
      { label: "Stored", value: byteHours(total.stored_byte_hours), note: "size of one replica times hours" },
    ]),
    pagedTable(view, "rows", localPage(view, rows, ({ account, topic }) => [account, topic].join(" ")), [
      has("start") && column("From", ({ start }) => dateTime(start, { hasSeconds: false })),
      has("account") && textColumn("Account", ({ account }) => account),
      has("topic") && textColumn("Topic", ({ topic }) => topic),
      numberColumn("Produced", (row) => [bytes(row.bytes_in), meter(Number(row.bytes_in) / largest)]),
      numberColumn("Fetched", (row) => bytes(row.bytes_out)),
      minor(numberColumn("Across zones", (row) => bytes(row.bytes_across_zones))),
      minor(numberColumn("Stored", (row) => byteHours(row.stored_byte_hours))),
    ], empty("No usage in this period", "The brokers record their counts once a minute.")),
  ];
}

/** @param {View} view */
export function usagePage(view) {
  const save = () => saveResponse("usage.csv", { method: "GET", path: "usage.csv", query: query(view) });
  return [
    heading("Usage"),
    toolbar(
      searchField(view, "Filter accounts and topics"),
      choice(view, "days", "Period", PERIODS),
      choice(view, "by", "Split by", [["", "By account and topic"], ["account", "By account"], ["topic", "By topic"], [
        "hour",
        "By hour",
      ], ["day", "By day"]]),
      h("div.actions", button("CSV", save, { icon: "download" })),
    ),
    live(view, () => get("usage", query(view)), (usage) => statement(view, usage), { seconds: 60 }),
  ];
}
