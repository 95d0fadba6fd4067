// The search for records. Each field is a parameter of the URL, so that a search can be shared.

import { fill, h } from "../../core/dom.js";
import { go } from "../../core/router.js";
import { fields } from "../../ui/form.js";
import { badge } from "../../ui/widgets.js";

/** @type {Choices} */
const READINGS = [
  ["", "Automatic"],
  ["integer", "Integer"],
  ["uuid", "UUID"],
  ["text", "Text"],
  ["hex", "Hex"],
  ["json", "Plain JSON"],
];

/** The fields that are always in view. @type {Field[]} */
const ROW = [
  { name: "search", label: "Search", placeholder: "Text, or fields: total < 100 and customer.id == 42" },
  {
    name: "match",
    label: "As",
    options: [["", "Text"], ["field", "Field"], ["key", "Exact key"], ["regex", "Regular expression"]],
  },
  {
    name: "from",
    label: "Start",
    options: [
      ["", "Newest first"],
      ["oldest", "Oldest first"],
      ["offset", "At an offset"],
      ["time", "At a time"],
      ["tail", "Live tail"],
    ],
  },
  { name: "at", label: "Offset", type: "integer", required: true, when: ({ from }) => from === "offset" },
  { name: "since", label: "Time", type: "datetime-local", required: true, when: ({ from }) => from === "time" },
];

/** @type {Field[]} */
const OPTIONS = [
  { name: "columns", label: "Fields as columns", placeholder: "total, customer.email" },
  { name: "key_as", label: "Read keys as", half: true, options: READINGS },
  { name: "value_as", label: "Read values as", half: true, options: READINGS },
  {
    name: "in",
    label: "Search in",
    half: true,
    options: [["", "Everything"], ["key", "Keys"], ["value", "Values"], ["headers", "Headers"]],
    when: ({ match }) => match !== "key",
  },
  { name: "partitions", label: "Partitions", half: true, placeholder: "All" },
  { name: "until", label: "Before", type: "datetime-local", when: ({ from }) => from !== "tail" },
];

const ALL = [...ROW, ...OPTIONS];

/** Opens the same search with some parameters changed. @param {View} view @param {Query} changes */
export function changeSearch(view, changes) {
  const current = Object.fromEntries(ALL.map(({ name }) => [name, view.get(name) || null]));
  go("topic", { name: view.get("name"), ...current, ...changes });
}

/** @param {View} view */
export function searchForm(view) {
  const { element, read } = fields(ALL.map((field) => ({ ...field, value: view.get(field.name) })));
  element.querySelector("input")?.setAttribute("type", "search");
  for (const label of element.querySelectorAll(".field:nth-child(-n + 3) label")) label.className = "unseen";
  const summary = h("summary.button");
  const options = h("details.menu", summary, h("div.fields", [...element.children].slice(ROW.length)));
  // The browser cannot point at a wrong field while the menu is closed.
  options.addEventListener("invalid", () => options.setAttribute("open", ""), { capture: true });

  function oninput() {
    const values = read();
    const used = OPTIONS.filter(({ name }) => values[name]).length;
    fill(summary, "Options", used > 0 && badge(used, "info"));
  }
  const onsubmit = (/** @type {Event} */ event) => {
    event.preventDefault();
    if (options.contains(document.activeElement)) summary.focus();
    options.open = false;
    view.set(read());
  };
  const onchange = (/** @type {Event} */ { target }) =>
    target instanceof HTMLSelectElement && target.form?.checkValidity() && view.set(read());
  oninput();
  const submit = h("button.button", { type: "submit" }, "Search");
  return h("form.toolbar", { onsubmit, onchange, oninput }, [...element.children], options, submit);
}
