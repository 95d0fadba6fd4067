// What only share groups and streams groups show.

import { h } from "../../core/dom.js";
import { count, duration, MISSING, words } from "../../core/format.js";
import { empty } from "../../ui/states.js";
import { column, localPage, minor, numberColumn, pagedTable, textColumn } from "../../ui/table.js";
import { mono, muted, name, notice, recordLink, stats, topicLink } from "../../ui/widgets.js";

/** A busy queue is at its limit of locks for shorter times. */
const STALLED_SECONDS = 30;

/** If more partitions are stalled, the table has the others. */
const STALLED_SHOWN = 3;

/** @type {Column<API.GroupOffset>[]} */
export const deliveryColumns = [
  numberColumn("In flight", ({ in_flight }) => count(in_flight)),
  minor(numberColumn("Redelivered", ({ redelivered }) => count(redelivered))),
  numberColumn(
    "Kept",
    ({ topic, partition, given_up, last_given_up: at }) =>
      at === null ? count(given_up) : recordLink(count(given_up), topic, partition, at),
  ),
];

/** @param {API.GroupDetails} group */
export const jobs = ({ offsets }) =>
  offsets.some((row) => row.jobs) &&
  stats(/** @type {const} */ (["accepted", "released", "rejected", "dead", "delayed"]).map((kind) => ({
    label: `${words(kind)} jobs`,
    value: count(offsets.reduce((sum, row) => sum + Number(row.jobs?.[kind] ?? 0), 0)),
  })));

/** @param {API.GroupDetails} group */
export function waitingLetters({ offsets }) {
  const problem = offsets.map((row) => row.jobs?.letter_problem).find(Boolean);
  return problem && notice("warn", h("strong", "Jobs wait for their dead letters: "), problem);
}

/** Names the partitions of a share group in which new records wait for an old one. @param {API.GroupDetails} group */
export function stalledPartitions({ offsets }) {
  const stalled = offsets.filter(({ stalled_seconds }) => (stalled_seconds ?? 0) >= STALLED_SECONDS);
  return stalled.length > 0 && notice(
    "warn",
    stalled.slice(0, STALLED_SHOWN).map(({ topic, partition, committed, stalled_seconds }) =>
      h(
        "p",
        h("strong", `${topic}-${partition} is at its limit of unfinished jobs. `),
        `For ${duration(stalled_seconds)}, new records have waited for older ones, beginning with `,
        recordLink(`the record at offset ${count(committed)}`, topic, partition, committed),
        ".",
      )
    ),
  );
}

/** Says why the state of some partitions of a share group is unknown. @param {API.GroupDetails} group */
export function unknownState({ offsets }) {
  const [first, ...others] = offsets.filter(({ problem }) => problem !== null);
  if (!first) return false;
  const names = `${first.topic}-${first.partition}${others.length > 0 ? ` and ${count(others.length)} more` : ""}`;
  return notice("warn", h("p", h("strong", `The lag of ${names} is unknown. `), first.problem));
}

/** @param {API.GroupDetails} group */
export function notReady({ state, not_ready }) {
  const cause = not_ready ?? "Its topics are missing or do not fit. The log of the application names them.";
  return state === "NotReady" && notice("warn", h("p", h("strong", "No member has a task. "), cause));
}

/** @param {API.StreamsTask[]} tasks */
const taskNames = (tasks = []) =>
  tasks.length === 0 ? muted("none") : mono(tasks.map((task) => `${task.subtopology}_${task.partition}`).join(" "));

/** @type {Column<API.GroupMember>[]} */
export const taskColumns = [
  minor(textColumn("Process", ({ tasks }) => muted(mono(tasks?.process_id)))),
  textColumn("Active tasks", ({ tasks }) => taskNames(tasks?.active)),
  textColumn("Standby tasks", ({ tasks }) => taskNames(tasks?.standby)),
];

/** @param {string[]} topics */
const topicList = (topics) => topics.length === 0 ? MISSING : topics.map((topic) => h("div", topicLink(topic)));

/** @param {View} view @param {API.GroupDetails} group */
export function topology(view, group) {
  return pagedTable(view, "subtopologies", localPage(view, group.topology ?? []), [
    column("Subtopology", ({ id }) => name(id)),
    textColumn("Reads", (part) => topicList([...part.source_topics, ...part.repartition_sources])),
    textColumn("Repartitions to", (part) => topicList(part.repartition_sinks)),
    minor(textColumn("Changelogs", (part) => topicList(part.changelogs))),
  ], empty("No topology", "The first member that joins brings it."));
}
