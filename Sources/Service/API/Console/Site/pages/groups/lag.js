// The three measures of lag as columns.

import { bytes, count, duration } from "../../core/format.js";
import { minor, numberColumn } from "../../ui/table.js";
import { meter } from "../../ui/widgets.js";

/** @template {{ lag: API.GroupLag }} Row @param {Row[]} rows The bars are relative to the largest. @returns {Column<Row>[]} */
export function lagColumns(rows) {
  const largest = rows.reduce((most, { lag }) => Math.max(most, Number(lag.records)), 0);
  return [
    numberColumn("Lag", ({ lag }) => [count(lag.records), meter(Number(lag.records) / largest)], {
      sort: "lag_records",
    }),
    minor(numberColumn("In bytes", ({ lag }) => bytes(lag.bytes), { sort: "lag_bytes" })),
    numberColumn("In time", ({ lag }) => duration(lag.seconds), { sort: "lag_seconds" }),
  ];
}
