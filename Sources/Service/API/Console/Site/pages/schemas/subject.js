// The page of one subject: a version, and how it differs from another.

import { ApiError, get, optional, send } from "../../core/api.js";
import { h } from "../../core/dom.js";
import { words } from "../../core/format.js";
import { rightsOn } from "../../core/rights.js";
import { href } from "../../core/router.js";
import { highlighted } from "../../ui/code.js";
import { copyable } from "../../ui/dialog.js";
import { live } from "../../ui/live.js";
import { numberColumn, tableCard, textColumn } from "../../ui/table.js";
import { addButton, card, heading, menu, mono, name, stats } from "../../ui/widgets.js";
import { deleteSchema, EXPLAINED, FORMATS, registerSchema, setLevel, subjectSegment, verdict } from "./actions.js";
import { fieldsCard, outlineOf } from "./outline.js";
import { differences } from "./text.js";

/** The most versions that are offered on each side of the shown one. */
const NEIGHBOURS = 25;

/** The search also finds all longer names. @param {string} subject */
async function summaryOf(subject) {
  for (let offset = 0;; offset += 1000) {
    const { data } = await get("subjects", { search: subject.slice(0, 60), deleted: true, offset, limit: 1000 });
    const summary = data.find((one) => one.subject === subject);
    if (summary || data.length < 1000) return summary;
  }
}

/** @param {View} view @param {string} subject */
async function load(view, subject) {
  const path = `/subjects/${subjectSegment(subject)}/versions`;
  /** @template T @param {string} tail @returns {Promise<T>} */
  const read = (tail) => send({ method: "GET", path: path + tail, query: { deleted: true } }, { signal: view.signal });
  /** @type {number[]} */
  const numbers = await read("");
  const summary = await summaryOf(subject);
  const number = Number(view.get("version")) || summary?.latest_version || numbers.at(-1);
  const against = Number(view.get("against")) || numbers.findLast((one) => one < Number(number));
  if (!numbers.includes(Number(number))) throw new ApiError(404, `The subject has no version ${number}.`);
  /** @type {[API.SchemaVersion, API.SchemaVersion | undefined]} */
  const [shown, other] = [await read(`/${number}`), against ? await read(`/${against}`) : undefined];
  /** @type {API.Compatibility | null | undefined} */
  const check = other && !other.deleted
    ? await optional(
      send({ method: "POST", path: `/compatibility${path}/${against}`, query: EXPLAINED, body: shown }),
    )
    : null;
  const allows = await rightsOn("TOPIC", subject.replace(/(?<=.)-(key|value)$/s, ""));
  const message = view.get("message") || null;
  const outline = await optional(outlineOf(subject, shown.version, { deleted: true, message }));
  return { numbers, summary, shown, outline, other, check, allows };
}

/** @param {string} label @param {number[]} numbers @param {number} selected @param {(number: number) => string} url */
function versionLinks(label, numbers, selected, url) {
  const at = numbers.indexOf(selected);
  return h(
    "nav.tabs",
    { "aria-label": label },
    numbers.slice(Math.max(0, at - NEIGHBOURS), at + NEIGHBOURS + 1).map((one) =>
      h("a", { href: url(one), "aria-current": one === selected && "page" }, `${label} ${one}`)
    ),
  );
}

/** @param {string} subject @param {Awaited<ReturnType<typeof load>>} loaded */
function content(subject, { numbers, summary, shown, outline, other, check, allows }) {
  const { version, references = [] } = shown;
  const isDeleted = shown.deleted === true;
  const isGone = summary?.versions === 0;
  const fields = outline && fieldsCard(outline);
  const how = (/** @type {boolean} */ permanent) => permanent ? " permanently" : "";
  const link = (/** @type {Query} */ query) => href("subject", { name: subject, ...query });
  return [
    heading(name(subject), {
      parent: ["schemas", "Schemas"],
      actions: [
        allows("WRITE") && addButton("New version", () => registerSchema(shown)),
        menu("More actions", [
          allows("ALTER_CONFIGS") && ["Set compatibility", () => setLevel(subject, summary?.compatibility ?? "")],
          allows("DELETE") &&
          [`Delete version ${version}${how(isDeleted)}`, () => deleteSchema(subject, isDeleted, version), "danger"],
          allows("DELETE") && [`Delete subject${how(isGone)}`, () => deleteSchema(subject, isGone), "danger"],
        ]),
      ],
    }),
    versionLinks("Version", numbers, version, (one) => link({ version: one })),
    stats([
      { label: "Id", value: shown.id, note: isDeleted && "deleted softly" },
      { label: "Format", value: FORMATS[shown.schemaType ?? "AVRO"] },
      summary !== undefined &&
      {
        label: "Compatibility",
        value: words(summary.compatibility),
        note: summary.mode !== "READWRITE" && summary.mode,
      },
    ]),
    fields,
    h(
      "details.card",
      { open: !fields },
      h("summary", "Schema"),
      h("div.body", copyable(shown.schema, "the schema", highlighted(shown.schema))),
    ),
    references.length > 0 && tableCard("References", null, references, [
      textColumn("Name", (one) => h("a", { href: link({ name: one.subject, version: one.version }) }, one.name)),
      textColumn("Subject", (one) => mono(name(one.subject))),
      numberColumn("Version", (one) => one.version),
    ]),
    other && card(
      `Changes since version ${other.version}`,
      null,
      h(
        "div.body.stack",
        versionLinks(
          "Since",
          numbers.filter((one) => one !== version),
          other.version,
          (one) => link({ version, against: one }),
        ),
        check && (!check.is_compatible || Boolean(check.warnings?.length)) && verdict(check),
        differences(other.schema, shown.schema),
      ),
    ),
  ];
}

/** @param {View} view */
export function subjectPage(view) {
  const subject = view.get("name");
  const head = () => heading(name(subject), { parent: ["schemas", "Schemas"] });
  return live(view, () => load(view, subject), (loaded) => content(subject, loaded), { head, seconds: 0 });
}
