// The subjects of the schema registry.

import { get } from "../../core/api.js";
import { count, words } from "../../core/format.js";
import { may } from "../../core/rights.js";
import { live } from "../../ui/live.js";
import { empty } from "../../ui/states.js";
import {
  choice,
  column,
  minor,
  numberColumn,
  pagedTable,
  pageQuery,
  searchField,
  toolbar,
  wideColumn,
} from "../../ui/table.js";
import { addButton, badge, heading, link, name } from "../../ui/widgets.js";
import { FORMATS, registerSchema } from "./actions.js";

/** @type {Column<API.SubjectSummary>[]} */
const columns = [
  wideColumn("Subject", ({ subject, versions, mode }) => [
    link(name(subject), "subject", { name: subject }),
    versions === 0 && badge("Deleted"),
    mode !== "READWRITE" && badge(mode, "warn"),
  ]),
  column("Format", ({ type }) => type && FORMATS[type]),
  numberColumn("Versions", ({ versions }) => count(versions)),
  minor(numberColumn("Latest id", ({ latest_id }) => latest_id)),
  minor(column("Compatibility", ({ compatibility }) => words(compatibility))),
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
        addButton("Register schema", () => registerSchema()),
    }),
    toolbar(
      searchField(view, "Filter subjects"),
      choice(view, "deleted", "Deleted subjects", [["", "Without deleted"], ["true", "With deleted"]]),
    ),
    subjectList(view),
  ];
}
