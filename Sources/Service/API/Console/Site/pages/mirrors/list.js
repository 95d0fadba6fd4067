// The mirrors of other clusters.

import { get } from "../../core/api.js";
import { h } from "../../core/dom.js";
import { count, duration } from "../../core/format.js";
import { may } from "../../core/rights.js";
import { href } from "../../core/router.js";
import { live } from "../../ui/live.js";
import { empty } from "../../ui/states.js";
import { column, localPage, minor, numberColumn, pagedTable, textColumn } from "../../ui/table.js";
import { addButton, button, heading, mono } from "../../ui/widgets.js";
import { createMirror, turn } from "./actions.js";
import { copyColumns, isKnown } from "./figures.js";

/** @type {Column<API.MirrorSummary>[]} */
const columns = [
  column("Mirror", ({ name }) => h("a.clipped", { href: href("mirror", { name }) }, name)),
  ...copyColumns,
  minor(numberColumn("Time left", (one) => duration(isKnown(one) ? one.seconds_left : null))),
  minor(numberColumn("Topics", (one) => count(one.topic_count))),
  textColumn("Problem", (one) => one.problems[0]),
];

/** @param {View} view */
export function mirrorsPage(view) {
  const head = (isEnabled = false) =>
    heading("Mirrors", {
      text: "A mirror copies another Kafka cluster with its offsets, so that clients can move here.",
      actions: isEnabled && may.onCluster("ALTER") && [
        button("Fail back", () => turn("failback")),
        addButton("Create mirror", createMirror),
      ],
    });
  return live(view, () => get("mirrors"), ({ enabled, data }) => {
    const none = empty(enabled ? "No mirrors yet" : "Mirroring is off", [
      enabled ? "Every broker has a directory " : "Restart every broker with a directory as ",
      mono("apus.mirror.credentials.dir"),
      ". Put a client file with the other cluster's bootstrap.servers and login there, then create a mirror.",
    ]);
    return [head(enabled), pagedTable(view, "mirrors", localPage(view, data, ({ name }) => name), columns, none)];
  }, { head });
}
