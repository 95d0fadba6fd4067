// The Iceberg tables of topics, and how readers connect to one.

import { get, PREFIX } from "../core/api.js";
import { h } from "../core/dom.js";
import { bytes, count, duration, plural, words } from "../core/format.js";
import { rightsOn } from "../core/rights.js";
import { session } from "../core/session.js";
import { copyable } from "../ui/dialog.js";
import { live } from "../ui/live.js";
import { empty } from "../ui/states.js";
import { column, listTab, minor, numberColumn, pageQuery, tableCard, textColumn, wideColumn } from "../ui/table.js";
import { card, heading, link, mono, noticeSlot, relative, stats, status, topicLink } from "../ui/widgets.js";

/** @param {API.Table} table */
const state = ({ state }) =>
  status(state, state === "current" ? "good" : /behind|waiting/.test(state) ? "warn" : "plain");

/** @param {API.Table} table */
function errors(table) {
  const first = table.first_error ? ` The first: ${table.first_error}` : "";
  return Number(table.error_rows) > 0 && `${plural(table.error_rows, "row")} with an error.${first}`;
}

/** @type {Column<API.Table>[]} */
const columns = [
  wideColumn("Topic", ({ topic }) => link(topic, "table", { name: topic })),
  column("State", state),
  numberColumn("Lag", (one) => duration(one.lag_seconds)),
  minor(numberColumn("Rows", (one) => count(one.rows))),
  minor(numberColumn("Size", (one) => bytes(one.bytes))),
  textColumn("Problem", (one) => one.cause || errors(one)),
];

/** @param {View} view */
export function tablesPage(view) {
  const none = () =>
    empty("No tables yet", ["Set ", mono("apus.table=append"), " on a topic. The brokers need an object store."]);
  return [
    heading("Tables", { text: "Topics as Iceberg tables, with the brokers as their catalog." }),
    listTab(view, "tables", () => get("tables", pageQuery(view, "search")), columns, none, null),
  ];
}

/** The lines contain no secret. @param {string} table */
function readers(table) {
  const uri = `${location.origin}${PREFIX}/iceberg`;
  const method = session()?.method;
  if (method === "certificate") return [noticeSlot("warn", "Readers need a listener with passwords or tokens.")];
  const [option, setting] = method === "password"
    ? [', credential="USER:PASSWORD"', ", catalog_credential = 'USER:PASSWORD'"]
    : method === "bearer" || method === "oidc"
    ? [', token="TOKEN"', ", auth_header = 'Authorization: Bearer TOKEN'"]
    : ["", ""];
  const load = `from pyiceberg.catalog.rest import RestCatalog
table = RestCatalog("apus", uri="${uri}"${option}).load_table("${table}")`;
  return Object.entries({
    PyIceberg: `${load}\nprint(table.scan(limit=10).to_arrow())`,
    Polars: `import polars\n${load}\nprint(polars.scan_iceberg(table).head(10).collect())`,
    ClickHouse: `SET allow_database_iceberg = 1;
CREATE DATABASE IF NOT EXISTS apus ENGINE = DataLakeCatalog('${uri}/v1')
SETTINGS catalog_type = 'rest', warehouse = 'apus'${setting};
SELECT * FROM apus.\`${table}\` LIMIT 10;`,
  }).map(([reader, text]) => card(reader, null, h("div.body", copyable(text, `lines for ${reader}`))));
}

/** @param {API.TableSample} sample */
function content({ columns, rows }) {
  // The columns of the values come before those that every table has.
  const all = columns.map((one, index) => ({ ...one, index }));
  const ordered = [...all.slice(8), ...all.slice(0, 8)];
  const cells = ordered.map((one) => column(one.name, (/** @type {(string | null)[]} */ row) => row[one.index]));
  return [
    rows.length > 0 && tableCard("A few rows", null, rows, cells),
    tableCard("Columns", null, ordered, [column("Name", (one) => mono(one.name)), column("Type", (one) => one.type)]),
  ];
}

/** @param {View} view */
export function tablePage(view) {
  const topic = view.get("name");
  const load = () => get("tables/{topic}", { topic });
  const sample = async () => (await rightsOn("TOPIC", topic))("READ") && get("tables/{topic}/rows", { topic });
  const tab = (/** @type {string} */ name) => link(name, "topic", { name: topic, tab: name });
  const text = ["The table of the topic ", topicLink(topic), ", with its ", tab("connectors"), " and ", tab("groups")];
  return [
    heading(topic, { parent: ["tables", "Tables"], text }),
    live(view, load, (one) => [
      noticeSlot("warn", one.cause),
      noticeSlot("warn", one.remark),
      noticeSlot("bad", errors(one)),
      noticeSlot("info", one.state === "rebuilding" && "This is the new table. Readers still get the old one."),
      noticeSlot(
        "bad",
        one.skipped_records !== "0" && `The table lacks up to ${plural(one.skipped_records, "deleted record")}.`,
      ),
      noticeSlot(
        "warn",
        one.diverged_records !== "0" && `The table cannot undo up to ${plural(one.diverged_records, "lost record")}.`,
      ),
      stats([
        { label: "State", value: state(one), note: words(one.mode) },
        { label: "Lag", value: duration(one.lag_seconds), note: plural(one.lag_records, "record") },
        { label: "Rows", value: count(one.rows) },
        { label: "Size", value: bytes(one.bytes), note: plural(one.files, "file") },
        { label: "Last commit", value: relative(one.committed_at), note: plural(one.snapshots, "snapshot") },
      ]),
    ]),
    live(view, sample, (one) => one && content(one), { seconds: 0, isOptional: true }),
    // The name comes from the API, because the URL could put any text into these lines.
    live(view, load, ({ name }) => readers(name), { seconds: 0, isOptional: true }),
  ];
}
