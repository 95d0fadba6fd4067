// The changes of mirrors.

import { ApiError, segment, send } from "../../core/api.js";
import { h, patch } from "../../core/dom.js";
import { count, duration, plural } from "../../core/format.js";
import { integer } from "../../core/input.js";
import { go, refresh } from "../../core/router.js";
import { change, post } from "../../ui/change.js";
import { openDialog } from "../../ui/dialog.js";
import { column, table, textColumn } from "../../ui/table.js";
import { button, notice } from "../../ui/widgets.js";
import { omissionColumns } from "./figures.js";

const ROWS_MAX = 100;

/** The first rows of a list. @template Row @param {string} label @param {Row[]} rows @param {Column<Row>[]} columns */
function excerpt(label, rows, columns, total = rows.length) {
  return total > 0 && [
    table(label, rows.slice(0, ROWS_MAX), columns),
    total > ROWS_MAX && h("p.notes", `And ${count(total - ROWS_MAX)} more.`),
  ];
}

/** @param {string} name @param {string} label @param {string} placeholder @param {string[]} lines @returns {Field} */
function patternField(name, label, placeholder, lines = []) {
  return {
    name,
    label,
    placeholder,
    value: lines.join("\n"),
    type: "lines",
    rows: 2,
    half: name !== "chosen",
    hint: "One regular expression a line.",
  };
}

const CHOSEN = patternField("chosen", "Topics", "All, which ends the mirror");

/** @param {string} text */
const patterns = (text) => text.trim() ? text.trim().split(/\s*\n\s*/) : undefined;

/** @param {string} name @param {string} action @param {object} [body] @returns {Call} */
const ask = (name, action, body) => post(`mirrors/${segment(name)}/${action}`, body);

/** The settings that can change later. @param {API.Mirror} [mirror] @returns {Field[]} */
const settingFields = (mirror) => [
  {
    name: "source",
    label: "Client file",
    half: !mirror,
    required: true,
    hint: "In apus.mirror.credentials.dir.",
    value: mirror?.source ?? "",
  },
  patternField("topics", "Topics", "All", mirror?.topic_patterns),
  patternField("exclude", "Except", "None", mirror?.exclude_patterns),
  patternField("groups", "Groups", "None", mirror?.group_patterns ?? [".*"]),
  patternField("reserved", "Allowed names with __", "None", mirror?.reserved_topics),
  {
    name: "throttle",
    label: "Limit for each broker",
    half: true,
    placeholder: "None",
    unit: "bytes per second",
    value: String(mirror?.throttle ?? ""),
  },
  { name: "acls", label: "Copy ACLs", type: "checkbox", value: mirror?.acls ? "true" : "" },
  { name: "schemas", label: "Copy schemas", type: "checkbox", value: mirror?.schemas === false ? "" : "true" },
  { name: "queues", label: "Copy queues", type: "checkbox", value: mirror?.queues === false ? "" : "true" },
];

/** @param {Values} values @param {true | null} on Null is the broker's default. */
const settings = ({ source, topics, exclude, groups, reserved, throttle, acls, schemas, queues }, on = true) => ({
  source,
  topics: patterns(topics) ?? [".*"],
  exclude: patterns(exclude) ?? [],
  groups: patterns(groups) ?? [],
  throttle: integer(throttle),
  acls: !!acls,
  schemas: schemas ? on : false,
  queues: queues ? on : false,
  reserved_topics: patterns(reserved) ?? [],
});

export function createMirror() {
  /** @param {Values} values @param {true} [dry_run] @returns {Call} */
  const call = (values, dry_run) =>
    post("mirrors", { name: values.name, ...settings(values, null), start: values.start, dry_run });
  change({
    title: "Create mirror",
    fields: [
      { name: "name", label: "Name", half: true, required: true },
      ...settingFields(),
      { name: "start", label: "Start", value: "beginning", hint: "beginning, end, or a time in ISO 8601." },
    ],
    submit: "Create mirror",
    preview: {
      call: (values) => call(values, true),
      render: (/** @type {API.MirrorPreview} */ { topics, groups, omissions }) => [
        h("p.notes", `It copies ${plural(topics.length, "topic")} and ${plural(groups.length, "group")}.`),
        excerpt("Topics", topics, [textColumn("Topic", ({ topic }) => topic)]),
        excerpt("Not copied", omissions, omissionColumns),
      ],
    },
    call: (values) => call(values),
    done(_, { name }) {
      go("mirror", { name });
      return `Created ${name}.`;
    },
  });
}

/** @param {API.Mirror} mirror */
export function editMirror(mirror) {
  change({
    title: `Edit ${mirror.name}`,
    text: "New patterns do not remove mirrored topics. Another client file must lead to the same cluster.",
    fields: settingFields(mirror),
    submit: "Save",
    call: (values) => ({
      method: "PATCH",
      path: `mirrors/${segment(mirror.name)}`,
      body: { ...settings(values), no_throttle: values.throttle.trim() === "" },
    }),
    done: () => `Saved ${mirror.name}.`,
  });
}

/** @param {string} name */
export function pauseMirror(name) {
  change({
    title: `Pause ${name}`,
    text: "It stops copying, and its topics stay read-only. It misses the records that the source deletes meanwhile.",
    submit: "Pause",
    call: () => ask(name, "pause"),
    done: () => `Paused ${name}.`,
  });
}

/** @param {string} name */
export function resumeMirror(name) {
  change({
    title: `Resume ${name}`,
    text: "It copies again, and tries its failed topics again.",
    submit: "Resume",
    call: () => ask(name, "resume"),
    done: () => `Resumed ${name}.`,
  });
}

/** @param {string} name */
export function deleteMirror(name) {
  change({
    title: `Delete ${name}`,
    text: "Its topics stay. The source can no longer fail back, and later writes to it are not reported.",
    submit: "Delete mirror",
    destructive: true,
    call: () => ({ method: "DELETE", path: `mirrors/${segment(name)}` }),
    done() {
      go("mirrors");
      return `Deleted ${name}.`;
    },
  });
}

/** @param {API.MirrorPromotion} answer */
function promotionState({ step, topics, differences, difference_count, verified_partitions, partitions_to_verify }) {
  if (step === "promoted") {
    return notice("good", `Promoted ${plural(topics.length, "topic")}. Clients can write here now.`);
  }
  const text = step === "waiting"
    ? "Waiting until both sides are equal."
    : `Compared ${count(verified_partitions)} of ${plural(partitions_to_verify, "partition")}.`;
  return [
    step === "refused"
      ? notice("bad", "The promotion is refused.")
      : notice("info", text, " Keep this open. Without it, the promotion gives up within 10 seconds."),
    differenceTable(differences, difference_count),
  ];
}

/** @param {API.MirrorDifference[]} rows @param {number} [total] */
function differenceTable(rows, total) {
  const found = excerpt("Differences", rows, [
    textColumn("Where", (one) => [one.topic, one.partition !== null && `-${one.partition}`]),
    textColumn("What differs", ({ reason }) => reason),
  ], total);
  return h("div.slot", found);
}

/**
 * Repeats the request, also in a hidden tab, because the broker gives up without it. Each waits there for two seconds.
 * @template {{step: string}} T @param {string} title @param {Call} call @param {T} answer
 * @param {(answer: T, dialog: HTMLDialogElement) => Child} render
 */
async function follow(title, call, answer, render) {
  const body = h("div.body", { role: "status" });
  const dialog = openDialog(title, "form", body);
  patch(body, render(answer, dialog));
  try {
    while (dialog.open && answer.step.endsWith("ing")) {
      answer = await send(call);
      patch(body, render(answer, dialog));
    }
  } catch (error) {
    if (!(error instanceof ApiError)) throw error;
    patch(body, notice("bad", error.message));
  }
  refresh();
}

/** @param {string} name */
export function promote(name) {
  const call = (/** @type {Values} */ { chosen, verify, wait }) =>
    ask(name, "promote", { topics: patterns(chosen), verify, wait_seconds: integer(wait) });
  change({
    title: `Promote ${name}`,
    text:
      "Stop the source's producers first. The topics become writable once both sides are equal. It cannot be undone.",
    fields: [
      CHOSEN,
      { name: "verify", label: "Compare", half: true, options: [["last", "The last records"], ["all", "All records"]] },
      { name: "wait", label: "Wait at most", half: true, value: "60", unit: "seconds" },
    ],
    submit: "Promote",
    destructive: true,
    call,
    done(/** @type {API.MirrorPromotion} */ answer, values) {
      // This dialog has to close before the next opens.
      queueMicrotask(() => follow(`Promotion of ${name}`, call(values), answer, promotionState));
      return "Asked for the promotion.";
    },
  });
}

/** @param {API.MirrorTopic} topic */
function missing({ partitions, unknown_partitions: unknown, open_transactions: open, ...topic }) {
  if (topic.state === "failed") return `an unknown number, because it has failed: ${topic.problem}`;
  const lag = plural(topic.last_known_lag_records, "record");
  const skipped = Number(topic.skipped_records);
  const upstream = Number(topic.upstream_skipped_records);
  return [
    unknown < partitions && `${lag} at the source's last answer, ${duration(topic.silent_seconds)} ago, and all since`,
    unknown > 0 && `an unknown number in ${plural(unknown, "partition")}`,
    skipped > 0 && `${plural(skipped, "record")} that the source deleted before they were copied`,
    upstream > 0 && `up to ${plural(upstream, "record")} that earlier mirrors of the chain skipped`,
    open > 0 && `the open transactions of ${plural(open, "partition")}`,
  ].filter(Boolean).join("; ");
}

/** @param {string} name */
export function failOver(name) {
  /** The worst come first, because the list is cut off. @param {API.MirrorTopic} a @param {API.MirrorTopic} b */
  const byLoss = (a, b) =>
    Number(b.state === "failed") - Number(a.state === "failed") || b.unknown_partitions - a.unknown_partitions ||
    Number(b.last_known_lag_records) - Number(a.last_known_lag_records);
  change({
    title: `Fail over ${name}`,
    text:
      "The topics become writable now, without the records that are not copied yet. Open transactions are aborted. " +
      "A just committed one may be visible in only some partitions. It cannot be undone.",
    fields: [CHOSEN],
    submit: "Fail over",
    destructive: true,
    confirm: name,
    preview: {
      call: ({ chosen }) => ask(name, "failover", { topics: patterns(chosen), dry_run: true }),
      render: (/** @type {API.MirrorFailover} */ { topics, omissions }) => [
        excerpt("Preview", topics.toSorted(byLoss), [
          textColumn("Topic", ({ topic }) => topic),
          textColumn("May be missing", missing),
        ]) || h("p.notes", "No topic is left."),
        excerpt("Not copied", omissions, omissionColumns),
      ],
    },
    call: ({ chosen }) => ask(name, "failover", { topics: patterns(chosen) }),
    done: (/** @type {API.MirrorFailover} */ { topics }) => `Failed over ${plural(topics.length, "topic")}.`,
  });
}

const TURNS = {
  failback: ["Fail back", "This site sets aside what only it has, and mirrors the other.", "At this site."],
  reverse: ["Reverse", "This site takes the writes, and the source becomes its mirror.", "At the other site."],
  undo: ["Undo", "The source takes writes again."],
};

/** @param {API.MirrorTurnedTopic} topic */
function details({ reason, aside_topic, partitions }) {
  const tails = partitions.filter((one) => one.diverged_at !== one.own_end)
    .map((one) => `partition ${one.partition} diverged at ${one.diverged_at} of ${one.own_end}`);
  return [reason, ...tails, aside_topic].filter(Boolean).join("; ");
}

/** A dry run comes first. @param {keyof typeof TURNS} kind */
export function turn(kind, mirror = "") {
  const [title, text, hint] = TURNS[kind];
  const call = (/** @type {Values} */ { name, source, discard }, dry_run = false) =>
    hint
      ? ask(name, kind, { source: source || undefined, discard_earlier: !!discard, dry_run })
      : ask(mirror, "reverse", { undo: true });
  /** @param {Values} values @param {API.MirrorTurn} first */
  const run = (values, first, isDry = false) =>
    follow(title, call(values, isDry), first, ({ step, topics, differences, omissions }, dialog) => [
      notice(step === "refused" ? "bad" : "info", `${title}: ${step}.`, step.endsWith("ing") && " Keep this open."),
      differenceTable(differences),
      excerpt("Topics", topics.toSorted((a, b) => +!details(a) - +!details(b)), [
        textColumn("Topic", ({ topic }) => topic),
        column("Action", ({ action }) => action),
        textColumn("Details", details),
      ]),
      excerpt("Not copied", omissions, omissionColumns),
      step === "planned" && button(title, () => {
        dialog.close();
        run(values, { ...first, step: "checking" });
      }, { kind: "danger" }),
    ]);
  change({
    title,
    text,
    fields: hint
      ? [
        { name: "name", label: "Mirror", required: true, value: mirror },
        { name: "source", label: "Client file", hint },
        { name: "discard", label: "Discard records from before the new source's start", type: "checkbox" },
      ]
      : [],
    submit: hint ? "Plan" : title,
    call: (values) => call(values, true),
    done(/** @type {API.MirrorTurn} */ answer, values) {
      queueMicrotask(() => run(values, answer, true));
      return "Asked the broker.";
    },
  });
}
