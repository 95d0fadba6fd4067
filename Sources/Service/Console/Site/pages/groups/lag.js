// The three measures of lag as columns.

import { bytes, count, duration } from "../../core/format.js";
import { meter } from "../../ui/widgets.js";

/** @template {{ lag: API.GroupLag }} Row @param {Row[]} rows The bars are relative to the largest. @returns {Column<Row>[]} */
export function lagColumns(rows) {
  const largest = rows.reduce((most, { lag }) => Math.max(most, Number(lag.records)), 0);
  return [
    {
      title: "Lag",
      kind: "number",
      sort: "lag_records",
      cell: ({ lag }) => [count(lag.records), meter(Number(lag.records) / largest)],
    },
    { title: "In bytes", kind: "number", sort: "lag_bytes", minor: true, cell: ({ lag }) => bytes(lag.bytes) },
    { title: "In time", kind: "number", sort: "lag_seconds", cell: ({ lag }) => duration(lag.seconds) },
  ];
}
