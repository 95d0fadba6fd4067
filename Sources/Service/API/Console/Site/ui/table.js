// Tables, and the controls that filter, sort and page them on the server.

import { h } from "../core/dom.js";
import { count } from "../core/format.js";
import { icon } from "./icons.js";
import { live } from "./live.js";
import { empty } from "./states.js";
import { button, card, iconButton } from "./widgets.js";

const PAGE_SIZE = 50;

/** Long enough to send one request for a typed word. */
const TYPING_MS = 150;

/** @template Row @param {Column<Row>} column @param {View} [view] */
function header({ title, kind, minor, sort }, view) {
  const classes = [{ class: kind }, { class: minor && "minor" }];
  if (kind === "actions") return h("th", ...classes, h("span.unseen", title));
  if (!sort || !view) return h("th", ...classes, title);
  const order = view.get("sort") === sort && (view.get("order") || "asc");
  const next = order ? (order === "asc" ? "desc" : "asc") : kind === "number" ? "desc" : "asc";
  const onclick = () => view.set({ sort, order: next, offset: "" });
  return h(
    "th",
    ...classes,
    { "aria-sort": order && `${order}ending` },
    h("button", { type: "button", onclick }, title, order && icon(order === "asc" ? "up" : "down")),
  );
}

/** A click anywhere in a row follows the link in its first cell. @param {MouseEvent} event */
function openRow({ target }) {
  if (!(target instanceof Element) || target.closest("a, button") || String(getSelection())) return;
  const link = target.closest("tr")?.querySelector("td:first-child > :is(a, .link)");
  if (link instanceof HTMLElement) link.click();
}

/**
 * @template Row
 * @param {string} label @param {Row[]} rows @param {Columns<Row>} columns
 * @param {View} [view] For columns that sort.
 */
export function table(label, rows, columns, view) {
  const shown = columns.filter((column) => column !== false);
  const cells = (/** @type {Row} */ row) =>
    shown.map(({ cell, kind, minor }) => h("td", { class: kind }, { class: minor && "minor" }, cell(row)));
  return h(
    "div.table",
    { role: "group", "aria-label": label, tabindex: 0 },
    h(
      "table",
      h("thead", h("tr", shown.map((column) => header(column, view)))),
      h("tbody", { onclick: openRow }, rows.map((row) => h("tr", cells(row)))),
    ),
  );
}

/** The parameters of a request for the page that the URL names. @param {View} view @param {string[]} names Further ones to pass on. */
export function pageQuery(view, ...names) {
  const given = Object.fromEntries(["offset", ...names].map((name) => [name, view.get(name) || undefined]));
  return { ...given, limit: PAGE_SIZE };
}

/** A page of a list that the API returns whole. @template Row @param {View} view @param {Row[]} rows @param {(row: Row) => string} [text] What a search looks at. */
export function localPage(view, rows, text) {
  const search = view.get("search").toLowerCase();
  const found = rows.filter((row) => !text || text(row).toLowerCase().includes(search));
  const offset = Number(view.get("offset")) || 0;
  return { data: found.slice(offset, offset + PAGE_SIZE), total: found.length };
}

/**
 * One page of a list, with the buttons that lead to the others.
 * @template Row
 * @param {View} view @param {string} label What the rows are, in the plural.
 * @param {Page<Row>} page @param {Columns<Row>} columns @param {Child} none Shown for an empty list.
 */
export function pagedTable(view, label, { data, total }, columns, none) {
  const offset = Number(view.get("offset")) || 0;
  const turn = (/** @type {number} */ to) => () => view.set({ offset: to > 0 ? String(to) : "" });
  if (data.length === 0) {
    if (total > 0) return h("div.card", empty("This page is empty", null, button("Go to the first page", turn(0))));
    const search = view.get("search");
    return h("div.card", search ? empty(`No ${label} match`, `Nothing contains "${search}".`) : none);
  }
  const footer = total > data.length && h(
    "footer",
    `${count(offset + 1)}–${count(offset + data.length)} of ${count(total)} ${label}`,
    iconButton("left", "Previous page", turn(offset - PAGE_SIZE), offset === 0),
    iconButton("right", "Next page", turn(offset + PAGE_SIZE), offset + data.length >= total),
  );
  return h("div.card", table(label, data, columns, view), footer);
}

/** A field that filters a list while the user types. @param {View} view @param {string} label */
export function searchField(view, label) {
  let timer = 0;
  const oninput = () => {
    clearTimeout(timer);
    timer = setTimeout(() => view.set({ search: field.value, offset: "" }), TYPING_MS);
  };
  const field = h("input", { type: "search", placeholder: label, "aria-label": label, spellcheck: "false", oninput });
  field.value = view.get("search");
  return h("div.search", icon("search"), field, h("kbd", "/"));
}

/** A choice that is a parameter of the URL. @param {View} view @param {string} name @param {string} label @param {Choices} options */
export function choice(view, name, label, options) {
  const select = h(
    "select",
    { "aria-label": label },
    options.map(([value, text]) => h("option", { value, selected: value === view.get(name) }, text)),
  );
  select.addEventListener("change", () => view.set({ [name]: select.value, offset: "" }));
  return select;
}

/** @param {Child[]} controls */
export const toolbar = (...controls) => h("div.toolbar", controls);

/** @param {Column<never>["kind"]} [kind] @returns {ColumnBuilder} */
const columnOf = (kind) => (title, cell, order) => ({ title, kind, cell, ...order });

export const column = columnOf();
export const numberColumn = columnOf("number");
export const textColumn = columnOf("text");
export const wideColumn = columnOf("wide");

/** Hides a column in a narrow window. @template Row @param {Column<Row>} column */
export const minor = (column) => ({ ...column, minor: true });

/** @template Row @param {(row: Row) => Child} cell @returns {Column<Row>} */
export const actionsColumn = (cell) => ({ title: "Actions", kind: "actions", cell });

/** @template Row @param {string} title @param {Child} aside @param {Row[]} rows @param {Columns<Row>} columns */
export const tableCard = (title, aside, rows, columns) => card(title, aside, table(title, rows, columns));

/**
 * A live `pagedTable` below its filter and actions.
 * @template Row @template {{data: Row[], total?: number}} Loaded
 * @param {View} view @param {string} label @param {() => Promise<Loaded>} load @param {Columns<Row>} columns
 * @param {(page: Loaded) => Child} none @param {Child} actions
 * @param {(row: Row) => string} [text] For `localPage`.
 */
export const listTab = (view, label, load, columns, none, actions, text) => [
  toolbar(searchField(view, `Filter ${label}`), h("div.actions", actions)),
  live(view, load, (loaded) => {
    const page = text ? localPage(view, loaded.data, text) : { total: 0, ...loaded };
    return pagedTable(view, label, page, columns, none(loaded));
  }),
];
