// Changes of the schema registry.

import { queryString } from "../../core/api.js";
import { h } from "../../core/dom.js";
import { words } from "../../core/format.js";
import { pairs } from "../../core/input.js";
import { go } from "../../core/router.js";
import { change } from "../../ui/change.js";
import { indented } from "../../ui/code.js";
import { notice } from "../../ui/widgets.js";

export const FORMATS = { AVRO: "Avro", PROTOBUF: "Protobuf", JSON: "JSON Schema" };

const LEVELS = ["BACKWARD", "FORWARD", "FULL"].flatMap((level) => [level, `${level}_TRANSITIVE`]).concat("NONE");

/**
 * A subject as a segment of a path. With its context before it, a name of dots does not lead to another resource.
 * @param {string} subject
 */
export function subjectSegment(subject) {
  return queryString({ name: /^\.{1,2}$/.test(subject) ? `:.:${subject}` : subject }).slice("?name=".length);
}

/** The parameters of a check whose answer `verdict` shows. */
export const EXPLAINED = { verbose: true, warnings: true };

/** Why a schema is incompatible, and which changes alter the meaning of records. @param {API.Compatibility} answer */
export function verdict({ is_compatible, messages = [], warnings = [] }, mayBeFirst = false) {
  const tone = !is_compatible ? "bad" : warnings.length > 0 ? "warn" : "good";
  const result = is_compatible ? [`The schema is compatible${mayBeFirst ? ", or the subject is new" : ""}.`] : messages;
  return notice(tone, [...result, ...warnings].map((text) => h("p", text)));
}

/** @param {API.SchemaVersion} [latest] The version that the new one starts from. */
export function registerSchema(latest) {
  /** @param {string} root @param {Values} values @returns {Call} */
  const call = (root, { subject = latest?.subject ?? "", schemaType, schema, references }) => ({
    method: "POST",
    path: `${root}/subjects/${subjectSegment(subject)}/versions`,
    query: root ? EXPLAINED : {},
    body: {
      schemaType,
      schema,
      references: pairs(references).map(([name, target]) => {
        const [, subject, version = "-1"] = (target ?? name).trim().match(/^(.*?)(?::(\d+))?$/s) ?? [];
        return { name, subject, version: Number(version) };
      }),
    },
  });
  change({
    title: latest ? `New version of ${latest.subject}` : "Register schema",
    fields: [
      ...latest ? [] : [{ name: "subject", label: "Subject", placeholder: "orders-value", required: true }],
      { name: "schemaType", label: "Format", options: Object.entries(FORMATS), value: latest?.schemaType },
      {
        name: "schema",
        label: "Schema",
        type: "lines",
        rows: 12,
        required: true,
        value: latest && indented(latest.schema),
      },
      {
        name: "references",
        label: "References",
        type: "lines",
        rows: 2,
        hint: "One name=subject:version a line. Without a version, the latest counts.",
        value: latest?.references?.map((one) => `${one.name}=${one.subject}:${one.version}`).join("\n"),
      },
    ],
    submit: "Register",
    preview: {
      call: (values) => call("/compatibility", values),
      render: (/** @type {API.Compatibility} */ answer) => verdict(answer, !latest),
    },
    call: (values) => call("", values),
    done(/** @type {API.SchemaVersion} */ { subject, version, id }) {
      go("subject", { name: subject, version });
      return `The schema is version ${version}, with id ${id}.`;
    },
  });
}

/** @param {string} subject @param {string} level */
export function setLevel(subject, level) {
  change({
    title: `Compatibility of ${subject}`,
    text: "Backward: a new version reads old records. Forward: old versions read its records. " +
      "Transitive: that holds for all versions, and not only for the latest.",
    fields: [{ name: "compatibility", label: "Level", options: LEVELS.map((one) => [one, words(one)]), value: level }],
    submit: "Save",
    call: ({ compatibility }) => ({
      method: "PUT",
      path: `/config/${subjectSegment(subject)}`,
      body: { compatibility },
    }),
    done: () => "The level is set.",
  });
}

/** @param {string} subject @param {boolean} permanent @param {number} [version] By default, all. */
export function deleteSchema(subject, permanent, version) {
  change({
    title: `Delete ${version ? `version ${version} of ` : ""}${subject}${permanent ? " permanently" : ""}`,
    text: permanent
      ? "Its records can no longer be decoded, unless another subject has the same schema."
      : "It is hidden from lists and checks. Its records can still be decoded.",
    submit: permanent ? "Delete permanently" : "Delete",
    destructive: true,
    confirm: permanent ? subject : undefined,
    call: () => ({
      method: "DELETE",
      path: `/subjects/${subjectSegment(subject)}${version ? `/versions/${version}` : ""}`,
      query: { permanent },
    }),
    done() {
      go("schemas");
      return "It is deleted.";
    },
  });
}
