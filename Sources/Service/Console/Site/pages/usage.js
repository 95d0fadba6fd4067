// What accounts and topics have used.

import { get } from "../core/api.js";
import { h } from "../core/dom.js";
import { bytes, dateTime } from "../core/format.js";
import { saveResponse } from "../ui/dialog.js";
import { live } from "../ui/live.js";
import { empty } from "../ui/states.js";
import { choice, localPage, pagedTable, searchField, toolbar } from "../ui/table.js";
import { button, heading, meter, stats } from "../ui/widgets.js";

const DAY_MS = 86_400_000;

/** @param {View} view @returns {Query} */
function query(view) {
  const days = Math.min(Math.abs(Number(view.get("days"))), 100);
  return {
    by: (view.get("by") || "account,topic").split(","),
    from: days ? new Date(Date.now() - days * DAY_MS).toISOString() : undefined,
  };
}

/** @param {View} view @param {Usage} usage */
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
  return [
    stats([
      { label: "Produced", value: bytes(total.bytes_in), note: elastic("elastic_bytes_in") },
      { label: "Fetched", value: bytes(total.bytes_out), note: elastic("elastic_bytes_out") },
      { label: "Across zones", value: bytes(total.bytes_across_zones), note: "to consumers and followers" },
      { label: "Stored", value: `${bytes(total.stored_byte_hours)}·h`, note: "of one replica" },
    ]),
    pagedTable(view, "rows", localPage(view, rows, ({ account, topic }) => [account, topic].join(" ")), [
      has("start") && { title: "From", cell: ({ start }) => dateTime(start).slice(0, 16) },
      has("account") && { title: "Account", kind: "text", cell: ({ account }) => account },
      has("topic") && { title: "Topic", kind: "text", cell: ({ topic }) => topic },
      {
        title: "Produced",
        kind: "number",
        cell: (row) => [bytes(row.bytes_in), meter(Number(row.bytes_in) / largest)],
      },
      { title: "Fetched", kind: "number", cell: (row) => bytes(row.bytes_out) },
      { title: "Across zones", kind: "number", minor: true, cell: (row) => bytes(row.bytes_across_zones) },
      { title: "Stored", kind: "number", minor: true, cell: (row) => `${bytes(row.stored_byte_hours)}·h` },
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
      choice(view, "days", "Period", [["", "The last 24 hours"], ["7", "The last 7 days"], ["30", "The last 30 days"]]),
      choice(view, "by", "Split by", [["", "By account and topic"], ["account", "By account"], ["topic", "By topic"], [
        "hour",
        "By hour",
      ], ["day", "By day"]]),
      h("div.actions", button("CSV", save, { icon: "download" })),
    ),
    live(view, () => get("usage", query(view)), (usage) => statement(view, usage), { seconds: 60 }),
  ];
}
