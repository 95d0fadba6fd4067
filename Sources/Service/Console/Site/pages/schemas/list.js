// The subjects of the schema registry.

import { get } from "../../core/api.js";
import { h } from "../../core/dom.js";
import { count, words } from "../../core/format.js";
import { may } from "../../core/rights.js";
import { href } from "../../core/router.js";
import { live } from "../../ui/live.js";
import { empty } from "../../ui/states.js";
import { choice, pagedTable, pageQuery, searchField, toolbar } from "../../ui/table.js";
import { badge, button, heading, name } from "../../ui/widgets.js";
import { FORMATS, registerSchema } from "./actions.js";

/** @type {Column<API.SubjectSummary>[]} */
const columns = [
  {
    title: "Subject",
    kind: "wide",
    cell: ({ subject, versions, mode }) => [
      h("a", { href: href("subject", { name: subject }) }, name(subject)),
      versions === 0 && badge("Deleted"),
      mode !== "READWRITE" && badge(mode, "warn"),
    ],
  },
  { title: "Format", cell: ({ type }) => type && FORMATS[type] },
  { title: "Versions", kind: "number", cell: ({ versions }) => count(versions) },
  { title: "Latest id", kind: "number", minor: true, cell: ({ latest_id }) => latest_id },
  { title: "Compatibility", minor: true, cell: ({ compatibility }) => words(compatibility) },
];

const none = () => empty("No schemas yet", "A serializer registers its schema when it writes its first record.");

/** @param {View} view @param {string} [topic] Only the subjects of this topic. */
export function subjectList(view, topic) {
  return live(
    view,
    () => get("subjects", { ...pageQuery(view, "search", "deleted"), topic }),
    (page) => pagedTable(view, "subjects", page, columns, none()),
  );
}

/** @param {View} view */
export function subjectsPage(view) {
  return [
    heading("Schemas", {
      actions: may.onSomeTopic("WRITE") &&
        button("Register schema", () => registerSchema(), { icon: "plus", kind: "primary" }),
    }),
    toolbar(
      searchField(view, "Filter subjects"),
      choice(view, "deleted", "Deleted subjects", [["", "Without deleted"], ["true", "With deleted"]]),
    ),
    subjectList(view),
  ];
}
