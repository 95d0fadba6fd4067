// The clients that are connected now, their versions, and the metrics that they push.

import { get } from "../core/api.js";
import { h } from "../core/dom.js";
import { bytes, count, dateTime, plural } from "../core/format.js";
import { openDialog } from "../ui/dialog.js";
import { live } from "../ui/live.js";
import { empty } from "../ui/states.js";
import {
  column,
  minor,
  numberColumn,
  pagedTable,
  pageQuery,
  searchField,
  table,
  textColumn,
  toolbar,
  wideColumn,
} from "../ui/table.js";
import {
  badge,
  brokerLink,
  facts,
  heading,
  linkButton,
  missingBrokers,
  mono,
  muted,
  name,
  notice,
  noticeSlot,
  relative,
  stats,
  tabs,
} from "../ui/widgets.js";

const SOFTWARE_SHOWN = 6;

/** @param {API.ConnectedClient | API.PushingClient} one */
const software = (one) => `${one.software_name ?? "Not stated"} ${one.software_version ?? ""}`;

/** @type {Column<API.ConnectedClient | API.PushingClient>[]} */
const identity = [
  column("Software", (one) => h("span.clipped", software(one))),
  minor(column("Principal", (one) => h("span.clipped", one.principal))),
];

/** @param {{ client_id: string | null }} client */
const clientId = ({ client_id }) => client_id === null ? "No client id" : name(client_id);

/** @param {API.ConnectedClient} one */
function showConnection(one) {
  const about = facts([
    ["Software", software(one)],
    ["Principal", one.principal],
    ["From", `${one.address}, port ${one.port}`],
    ["To", [brokerLink(one.broker), `, listener ${one.listener}`]],
    ["Connected", dateTime(one.connected_at)],
    ["Traffic", `${bytes(one.bytes_in)} in, ${bytes(one.bytes_out)} out`],
  ]);
  const apis = table("APIs", one.apis, [
    column("API", (api) => api.name),
    numberColumn("Uses version", ({ version, latest }) => [version < latest && badge("Older"), ` ${version}`]),
    numberColumn("Latest", (api) => api.latest),
  ]);
  openDialog(clientId(one), "drawer", h("div.body", { tabindex: 0 }, about, h("div.card", apis)));
}

/** @type {Column<API.ConnectedClient>[]} */
const columns = [
  wideColumn("Client id", (one) => linkButton(clientId(one), () => showConnection(one))),
  ...identity,
  minor(column("Address", (one) => mono(one.address))),
  minor(numberColumn("Broker", (one) => one.broker)),
  minor(column("Connected", (one) => muted(relative(one.connected_at)))),
  minor(numberColumn("In", (one) => bytes(one.bytes_in))),
  minor(numberColumn("Out", (one) => bytes(one.bytes_out))),
];

/** @param {View} view */
function connectionsTab(view) {
  /** @param {API.ClientSoftware} one */
  const figure = (one) => ({
    label: one.name ?? "Software not stated",
    value: plural(one.connections, "connection"),
    note: one.version && `version ${one.version}`,
  });
  return [
    toolbar(searchField(view, "Filter clients")),
    live(view, () => get("clients", pageQuery(view, "search")), (page) => [
      missingBrokers(page.missing_brokers),
      noticeSlot("info", page.truncated && "The brokers have too many connections to list all. Use the filter."),
      h("div.slot", page.software.length > 0 && stats(page.software.slice(0, SOFTWARE_SHOWN).map(figure))),
      pagedTable(view, "connections", page, columns, empty("No client is connected")),
    ], { seconds: 5 }),
  ];
}

/** @type {Column<API.ClientSeries>[]} */
const seriesColumns = [
  textColumn("Metric", (one) => [
    h("div", one.name.replace(/^org\.apache\.kafka\./, "")),
    h("div", muted(Object.entries(one.attributes).map(([key, value]) => `${key}=${value}`).join(", "))),
  ]),
  numberColumn("Value", (one) => one.value.toLocaleString("en-US")),
];

/** @param {View} view @param {API.PushingClient} client */
function showMetrics(view, client) {
  /** @param {API.ClientMetrics} one */
  const details = (one) => [
    facts([
      ["Instance id", mono(one.instance_id)],
      ["Principal", one.principal],
      ["From", one.address],
      ["To", brokerLink(one.broker)],
      ["Pushed", dateTime(one.pushed_at)],
    ]),
    one.dropped_points > 0 &&
    notice("warn", `The broker did not keep ${plural(one.dropped_points, "value")}. Subscribe to fewer metrics.`),
    h("div.card.series", table("Metrics", one.metrics.toSorted((a, b) => a.name.localeCompare(b.name)), seriesColumns)),
  ];
  const isThis = (/** @type {API.ClientMetrics} */ one) =>
    one.broker === client.broker && one.principal === client.principal;
  const load = () => get("client-metrics/{instance}", { instance: client.instance_id });
  const region = live(view, load, ({ data }) => details(data.find(isThis) ?? data[0]), { seconds: 0 });
  openDialog(clientId(client), "drawer", h("div.body", { tabindex: 0 }, region));
}

/** @param {View} view */
function metricsTab(view) {
  /** @type {Column<API.PushingClient>[]} */
  const columns = [
    wideColumn("Client id", (one) => linkButton(clientId(one), () => showMetrics(view, one))),
    ...identity,
    minor(numberColumn("Broker", (one) => one.broker)),
    minor(column("Pushed", (one) => [muted(relative(one.pushed_at)), " ", one.terminated && badge("Closed")])),
    numberColumn("Series", (one) => [one.dropped_points > 0 && badge("Incomplete", "warn"), ` ${count(one.series)}`]),
  ];
  const unsubscribed = () =>
    empty("No metrics are requested", [
      "Clients push metrics when a subscription asks for them: ",
      mono("apus configs set --client-metrics all 'metrics=*'"),
    ]);
  const silent = () =>
    empty("No client has pushed metrics", "Clients that started before the first subscription need a restart.");
  return [
    toolbar(searchField(view, "Filter clients")),
    live(view, () => get("client-metrics", pageQuery(view, "search")), (page) => [
      missingBrokers(page.missing_brokers),
      pagedTable(view, "clients", page, columns, page.has_subscriptions ? silent() : unsubscribed()),
    ], { seconds: 5 }),
  ];
}

/** @param {View} view */
export function clientsPage(view) {
  return [
    heading("Clients"),
    tabs(view, "clients", {}, [
      ["connections", "Connections", connectionsTab],
      ["metrics", "Metrics", metricsTab],
    ]),
  ];
}
