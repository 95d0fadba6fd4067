// Silences, which hold back notifications for a time.

import { get } from "../../core/api.js";
import { h } from "../../core/dom.js";
import { may } from "../../core/rights.js";
import { change } from "../../ui/change.js";
import { live } from "../../ui/live.js";
import { empty } from "../../ui/states.js";
import { localPage, pagedTable, searchField, toolbar } from "../../ui/table.js";
import { button, iconButton, muted, relative } from "../../ui/widgets.js";
import { mayEnd } from "./reach.js";

/** @type {[string, string][]} */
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
    call: ({ kind, name, seconds, subject, comment }) => ({
      method: "POST",
      path: "alerts/silences",
      body: {
        [kind]: name,
        subject: subject || undefined,
        duration_seconds: Number(seconds),
        comment: comment || undefined,
      },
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
  { title: "Of", kind: "text", cell: ({ rule, check }) => [muted(rule ? "Rule " : "Check "), rule ?? check] },
  { title: "Subject", kind: "text", cell: ({ subject }) => subject ?? muted("All") },
  { title: "Comment", kind: "text", minor: true, cell: ({ comment }) => comment },
  { title: "By", minor: true, cell: ({ owner }) => owner },
  { title: "Ends", cell: ({ ends_at }) => relative(ends_at) },
  {
    title: "Actions",
    kind: "actions",
    cell: (silence) => mayEnd(silence) && iconButton("trash", "End this silence", () => endSilence(silence)),
  },
];

/** @param {View} view */
export function silencesTab(view) {
  return [
    toolbar(
      searchField(view, "Filter silences"),
      h(
        "div.actions",
        (may.onCluster("ALTER_CONFIGS") || may.onSomeGroup("READ")) &&
          button("Add silence", () => addSilence(), { icon: "plus", kind: "primary" }),
      ),
    ),
    live(view, () => get("alerts/silences"), ({ data }) => {
      const page = localPage(view, data, (one) => [one.rule, one.check, one.subject, one.comment].join(" "));
      return pagedTable(
        view,
        "silences",
        page,
        columns,
        empty("No silences", "A silence holds back notifications, for example during maintenance."),
      );
    }),
  ];
}
