// One mirror: its progress, its topics, and what it does not copy.

import { get } from "../../core/api.js";
import { h } from "../../core/dom.js";
import { byteRate, count, duration, MISSING, plural } from "../../core/format.js";
import { may } from "../../core/rights.js";
import { live } from "../../ui/live.js";
import { empty } from "../../ui/states.js";
import { localPage, minor, numberColumn, pagedTable, searchField, textColumn, toolbar } from "../../ui/table.js";
import { button, heading, menu, notice, stats, tabs, topicLink } from "../../ui/widgets.js";
import { deleteMirror, editMirror, failOver, pauseMirror, promote, resumeMirror, turn } from "./actions.js";
import { copyColumns, isIdle, isKnown, lagOf, omissionColumns, progressOf, stateOf } from "./figures.js";

/** @param {API.Mirror} mirror */
function actions(mirror) {
  const { name, state, paused, topics, reversal } = mirror;
  const isDone = topics.every((topic) => topic.state === "promoted");
  const isOpen = state !== "promoted";
  const isReversing = reversal?.endsWith("ing");
  const isSteady = isOpen && !paused && !isReversing && state !== "turning";
  return [
    reversal === "switching" && button("Continue", () => turn("reverse", name)),
    isReversing && isOpen && button("Undo", () => turn("undo", name)),
    isOpen && button("Edit", () => editMirror(mirror)),
    isOpen && (paused || state === "failed") && button("Resume", () => resumeMirror(name), { icon: "play" }),
    isSteady && [
      button("Pause", () => pauseMirror(name), { icon: "pause" }),
      button("Promote", () => promote(name), { kind: "primary" }),
    ],
    menu("More actions", [
      isSteady && ["Reverse", () => turn("reverse", name)],
      (!isOpen || state === "turning") && ["Fail back", () => turn("failback", name)],
      isOpen && ["Fail over", () => failOver(name), "danger"],
      isDone && ["Delete mirror", () => deleteMirror(name), "danger"],
    ]),
  ];
}

/** @param {API.Mirror} mirror */
function summary(mirror) {
  const { throttle, late_topics: late, skipped_records: skipped, last_known_lag_records: last } = mirror;
  const faults = mirror.omissions.filter(({ fault }) => fault).length;
  const upstream = mirror.topics.reduce((sum, topic) => sum + Number(topic.upstream_skipped_records), 0);
  const problems = [
    ...mirror.problems,
    // The last of those is the producer that still writes to the source.
    late.length > 0 && `It writes to ${plural(late.length, "promoted topic")}, such as ${late[0]}.`,
    faults > 0 && `"Not copied" lists ${plural(faults, "fault")}. A fault stops a promotion.`,
    Number(skipped) > 0 && `The source deleted ${plural(skipped, "record")} before the mirror had them.`,
    upstream > 0 && `Earlier mirrors of the chain skipped up to ${plural(upstream, "record")}.`,
  ].filter(Boolean);
  const progress = progressOf(mirror);
  const behind = isKnown(mirror)
    ? `records, ${duration(mirror.lag_seconds)} behind`
    : Number(last) > 0 && `${count(last)} when last known`;
  return [
    h("div.slot", problems.length > 0 && notice("warn", problems.map((text) => h("p", text)))),
    stats([
      { label: "State", value: stateOf(mirror), note: plural(mirror.topic_count, "topic") },
      {
        label: "Progress",
        value: progress?.text ?? MISSING,
        note: !isIdle(mirror) && `${count(mirror.copied_records)} records copied`,
      },
      { label: "Lag", value: lagOf(mirror), note: behind },
      {
        label: "Rate",
        value: byteRate(mirror.bytes_per_second),
        note: throttle && `limit ${byteRate(throttle)} a broker`,
      },
      { label: "Time left", value: duration(isKnown(mirror) ? mirror.seconds_left : null) },
    ]),
    progress && h("div.gauge", {
      class: progress.tone,
      "--fill": progress.fraction.toFixed(3),
      role: "progressbar",
      "aria-label": "Progress",
      "aria-valuenow": Math.floor(progress.fraction * 100),
    }),
  ];
}

/** @type {Column<API.MirrorTopic>[]} */
const topicColumns = [
  textColumn("Topic", ({ topic }) => topicLink(topic)),
  ...copyColumns,
  minor(numberColumn("Partitions", ({ partitions }) => count(partitions))),
  textColumn("Problem", ({ problem }) => problem),
];

/** Those with a problem come first. @param {View} view @param {API.Mirror} mirror */
function topicTable(view, { topics }) {
  const rows = topics.toSorted((a, b) => Number(!a.problem) - Number(!b.problem));
  const page = localPage(view, rows, ({ topic, state }) => `${topic} ${state}`);
  return pagedTable(view, "topics", page, topicColumns, empty("No topics"));
}

/** @param {View} view @param {API.Mirror} mirror */
function omissionTable(view, { omissions }) {
  const rows = omissions.toSorted((a, b) => Number(b.fault) - Number(a.fault));
  const page = localPage(view, rows, ({ kind, name }) => `${kind} ${name}`);
  return pagedTable(view, "items", page, omissionColumns, empty("No omissions are reported"));
}

/** @param {View} view */
export function mirrorPage(view) {
  const name = view.get("name");
  /** Both regions share a request, because the response has all topics. @type {Promise<API.Mirror> | null} */
  let pending = null;
  const load = () => pending ??= get("mirrors/{mirror}", { mirror: name }).finally(() => pending = null);
  const head = (/** @type {API.Mirror | undefined} */ mirror = undefined) =>
    heading(name, {
      parent: ["mirrors", "Mirrors"],
      text: mirror && `The topics ${mirror.topic_patterns.join(", ")} of the cluster in ${mirror.source}`,
      actions: mirror && may.onCluster("ALTER") && actions(mirror),
    });
  /** @param {string} label @param {typeof topicTable} render */
  const tab =
    (label, render) => () => [toolbar(searchField(view, label)), live(view, load, (one) => render(view, one))];
  return [
    live(view, load, (mirror) => [head(mirror), summary(mirror)], { head }),
    h(
      "div.stack",
      tabs(view, "mirror", { name }, [
        ["topics", "Topics", tab("Filter by name or state", topicTable)],
        ["omissions", "Not copied", tab("Filter by name or kind", omissionTable)],
      ]),
    ),
  ];
}
