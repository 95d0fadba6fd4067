// Fields with labels and hints.

import { h } from "../core/dom.js";
import { expectation, inUnit, meaning, withSuffix } from "../core/units.js";
import { fromWallTime, wallTime, zoneName } from "../core/zone.js";

let nextId = 0;

/** @param {Field} field @param {Attributes} shared */
function control({ type = "text", options, value = "", placeholder, unit, rows = 3 }, shared) {
  if (options) {
    const entries = options.map((option) => typeof option === "string" ? [option, option] : option);
    return h("select", shared, entries.map(([id, text]) => h("option", { value: id, selected: id === value }, text)));
  }
  if (type === "checkbox") return h("input", shared, { type, checked: value !== "" });
  const typing = { placeholder, spellcheck: "false", autocomplete: type === "password" ? "new-password" : "off" };
  const kind = type === "integer" ? { inputmode: "numeric", pattern: "\\s*-?\\d+\\s*", title: "An integer" } : { type };
  const element = type === "lines" ? h("textarea", shared, typing, { rows }) : h("input", shared, typing, kind);
  if (type === "datetime-local") element.setAttribute("step", "1");
  element.value = type === "datetime-local"
    ? wallTime(new Date(value))
    : typeof unit === "string"
    ? withSuffix(value, unit)
    : value;
  return element;
}

/**
 * Builds fields. `read` returns their values, and hides those that do not apply. A time is read as an instant, and a
 * quantity as a number of its field's unit.
 * @param {Field[]} all
 */
export function fields(all) {
  const rows = all.map((field) => {
    const id = `field-${nextId++}`;
    const { name, required, hint } = field;
    const note = (hint || field.unit) && h("small", { id: `${id}-hint` }, hint);
    const input = control(field, { id, name, required, "aria-describedby": note && note.id });
    const row = h(
      "div.field",
      { class: field.type === "checkbox" ? "checkbox" : field.half ? "half" : field.short && "short" },
      h("label", { for: id }, field.label, field.type === "datetime-local" && ` (${zoneName()})`),
      input,
      note,
    );
    return { field, input, row, note };
  });

  function read() {
    /** @type {Values} */
    const values = {};
    for (const { field, input } of rows) {
      values[field.name] = field.type === "checkbox" && "checked" in input
        ? (input.checked ? "true" : "")
        : input.value;
    }
    for (const { field, input, row } of rows) {
      row.hidden = input.disabled = field.when?.(values) === false;
      if (row.hidden) values[field.name] = "";
    }
    for (const { field, input, note } of rows) {
      const text = values[field.name];
      if (field.type === "datetime-local" && text) values[field.name] = fromWallTime(text, field.value);
      if (field.problem) input.setCustomValidity(field.problem(text, values));
      if (!field.unit || !note) continue;
      const unit = typeof field.unit === "string" ? field.unit : field.unit(values);
      const number = inUnit(text, unit);
      input.setCustomValidity(unit && number === null ? expectation(unit) : "");
      note.textContent = unit ? meaning(text, unit) : "";
      values[field.name] = number ?? text;
    }
    return values;
  }

  read();
  return { element: h("div.fields", rows.map(({ row }) => row)), read };
}

/** A field that is needed when the field `choice` has its name. @param {string} choice @param {Field} field @returns {Field} */
export const chosenBy = (choice, field) => ({
  short: true,
  required: true,
  when: (values) => values[choice] === field.name,
  ...field,
});
