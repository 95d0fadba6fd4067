// The fields of a schema, and an example of its records.

import { get, send } from "../../core/api.js";
import { minor, tableCard, textColumn } from "../../ui/table.js";
import { mono, name } from "../../ui/widgets.js";
import { subjectSegment } from "./actions.js";

/** @param {string} subject @param {number | "latest"} version @param {Query} [query] @returns {Promise<API.SchemaOutline>} */
export function outlineOf(subject, version, query) {
  return send({ method: "GET", path: `subjects/${subjectSegment(subject)}/versions/${version}/outline`, query });
}

/** The latest schemas of a topic's keys and values. @param {string} topic */
export async function outlinesOfTopic(topic) {
  const { data } = await get("subjects", { topic, limit: 1000 });
  const [key, value] = await Promise.all(["key", "value"].map((role) => {
    // A subject that is named after its record has no role, and most often describes values.
    const found = data.find((one) => one.subject === `${topic}-${role}`) ??
      data.find((one) => (one.role ?? "value") === role);
    return found && outlineOf(found.subject, "latest");
  }));
  return { key, value };
}

/** @param {API.SchemaOutline} outline */
export function fieldsCard({ record_name, fields }) {
  return fields.length > 0 && tableCard("Fields", record_name, fields, [
    textColumn("Field", (field) => mono(name(field.path))),
    textColumn("Type", (field) => field.type),
    minor(textColumn("Default", (field) => mono(field.default))),
    fields.some((field) => field.doc) && textColumn("Description", (field) => field.doc),
  ]);
}
