// Fields with labels and hints.

import { h } from "../core/dom.js";

let nextId = 0;

/** @param {Field} field @param {Attributes} shared */
function control({ type = "text", options, value = "", placeholder }, shared) {
  if (options) {
    const entries = options.map((option) => typeof option === "string" ? [option, option] : option);
    return h("select", shared, entries.map(([id, text]) => h("option", { value: id, selected: id === value }, text)));
  }
  if (type === "checkbox") return h("input", shared, { type, checked: value !== "" });
  const typing = { placeholder, spellcheck: "false", autocomplete: type === "password" ? "new-password" : "off" };
  const kind = type === "integer" ? { inputmode: "numeric", pattern: "\\s*-?\\d+\\s*", title: "An integer" } : { type };
  const element = type === "lines" ? h("textarea", shared, typing, { rows: 3 }) : h("input", shared, typing, kind);
  element.value = value;
  return element;
}

/** Builds fields. `read` returns their values, and hides those that do not apply. @param {Field[]} all */
export function fields(all) {
  const rows = all.map((field) => {
    const id = `field-${nextId++}`;
    const { name, required, hint } = field;
    const input = control(field, { id, name, required, "aria-describedby": hint && `${id}-hint` });
    const row = h(
      "div.field",
      { class: field.type === "checkbox" ? "checkbox" : field.half ? "half" : field.short && "short" },
      h("label", { for: id }, field.label),
      input,
      hint && h("small", { id: `${id}-hint` }, hint),
    );
    return { field, input, row };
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
    return values;
  }

  read();
  return { element: h("div.fields", rows.map(({ row }) => row)), read };
}
