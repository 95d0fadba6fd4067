// Silences, which hold back notifications for a time.

import { get } from "../../core/api.js";
import { may } from "../../core/rights.js";
import { change, post } from "../../ui/change.js";
import { empty } from "../../ui/states.js";
import { actionsColumn, column, listTab, minor, textColumn } from "../../ui/table.js";
import { addButton, iconButton, muted, relative } from "../../ui/widgets.js";
import { mayEnd } from "./reach.js";

/** @type {Choices} */
const DURATIONS = [["3600", "1 hour"], ["14400", "4 hours"], ["86400", "1 day"], ["604800", "1 week"]];

/** @param {API.Finding} [finding] What the fields begin with. */
export function addSilence(finding) {
  change({
    title: "Add a silence",
    text: "The findings stay visible, but send no notifications.",
    fields: [
      {
        name: "kind",
        label: "Of",
        options: may.onCluster("ALTER_CONFIGS") ? [["check", "A check"], ["rule", "A rule"]] : [["rule", "A rule"]],
        value: finding?.rule ? "rule" : "check",
        short: true,
      },
      { name: "name", label: "Name", value: finding?.rule ?? finding?.check, required: true, short: true },
      { name: "seconds", label: "For", options: DURATIONS, short: true },
      { name: "subject", label: "Subject", value: finding?.subject, placeholder: "All" },
      { name: "comment", label: "Comment" },
    ],
    submit: "Silence",
    call: ({ kind, name, seconds, subject, comment }) =>
      post("alerts/silences", {
        [kind]: name,
        subject: subject || undefined,
        duration_seconds: Number(seconds),
        comment: comment || undefined,
      }),
    done: () => "Added the silence.",
  });
}

/** @param {API.Silence} silence */
function endSilence({ id, rule, check }) {
  change({
    title: "End the silence",
    text: `Findings of ${rule ?? check} send notifications again.`,
    submit: "End silence",
    call: () => ({ method: "DELETE", path: "alerts/silences", query: { id } }),
    done: () => "Ended the silence.",
  });
}

/** @type {Column<API.Silence>[]} */
const columns = [
  textColumn("Of", ({ rule, check }) => [muted(rule ? "Rule " : "Check "), rule ?? check]),
  textColumn("Subject", ({ subject }) => subject ?? muted("All")),
  minor(textColumn("Comment", ({ comment }) => comment)),
  minor(column("By", ({ owner }) => owner)),
  column("Ends", ({ ends_at }) => relative(ends_at)),
  actionsColumn((silence) => mayEnd(silence) && iconButton("trash", "End this silence", () => endSilence(silence))),
];

/** @param {View} view */
export function silencesTab(view) {
  const load = () => get("alerts/silences");
  const add = (may.onCluster("ALTER_CONFIGS") || may.onSomeGroup("READ")) &&
    addButton("Add silence", () => addSilence());
  const none = () => empty("No silences", "A silence holds back notifications, for example during maintenance.");
  return listTab(
    view,
    "silences",
    load,
    columns,
    none,
    add,
    (one) => [one.rule, one.check, one.subject, one.comment].join(" "),
  );
}
