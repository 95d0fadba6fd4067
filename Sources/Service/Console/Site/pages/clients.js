// The clients that are connected now, and their versions.

import { get } from "../core/api.js";
import { h } from "../core/dom.js";
import { bytes, dateTime, plural } from "../core/format.js";
import { openDialog } from "../ui/dialog.js";
import { live } from "../ui/live.js";
import { empty } from "../ui/states.js";
import { pagedTable, pageQuery, searchField, table, toolbar } from "../ui/table.js";
import {
  badge,
  brokerLink,
  facts,
  heading,
  missingBrokers,
  mono,
  muted,
  name,
  notice,
  relative,
  stats,
} from "../ui/widgets.js";

const SOFTWARE_SHOWN = 6;

/** @param {string | null} title @param {string | null} version */
const software = (title, version) => title === null ? "Not stated" : `${title} ${version ?? ""}`;

/** @param {API.ConnectedClient} connection */
const clientId = ({ client_id }) => client_id === null ? "No client id" : name(client_id);

/** @param {API.ConnectedClient} one */
function showConnection(one) {
  const about = facts([
    ["Software", software(one.software_name, one.software_version)],
    ["Principal", one.principal],
    ["From", `${one.address}, port ${one.port}`],
    ["To", [brokerLink(one.broker), `, listener ${one.listener}`]],
    ["Connected", dateTime(one.connected_at)],
    ["Traffic", `${bytes(one.bytes_in)} in, ${bytes(one.bytes_out)} out`],
  ]);
  const apis = table("APIs", one.apis, [
    { title: "API", cell: (api) => api.name },
    {
      title: "Uses version",
      kind: "number",
      cell: ({ version, latest }) => [version < latest && badge("Older"), ` ${version}`],
    },
    { title: "Latest", kind: "number", cell: (api) => api.latest },
  ]);
  openDialog(clientId(one), "drawer", h("div.body", { tabindex: 0 }, about, h("div.card", apis)));
}

/** @type {Column<API.ConnectedClient>[]} */
const columns = [
  {
    title: "Client id",
    kind: "wide",
    cell: (one) => h("button.link", { type: "button", onclick: () => showConnection(one) }, clientId(one)),
  },
  { title: "Software", cell: (one) => h("span.clipped", software(one.software_name, one.software_version)) },
  { title: "Principal", minor: true, cell: (one) => h("span.clipped", one.principal) },
  { title: "Address", minor: true, cell: (one) => mono(one.address) },
  { title: "Broker", kind: "number", minor: true, cell: (one) => one.broker },
  { title: "Connected", minor: true, cell: (one) => muted(relative(one.connected_at)) },
  { title: "In", kind: "number", minor: true, cell: (one) => bytes(one.bytes_in) },
  { title: "Out", kind: "number", minor: true, cell: (one) => bytes(one.bytes_out) },
];

/** @param {View} view */
export function clientsPage(view) {
  /** @param {API.ClientSoftware} one */
  const figure = (one) => ({
    label: one.name ?? "Software not stated",
    value: plural(one.connections, "connection"),
    note: one.version && `version ${one.version}`,
  });
  return [
    heading("Clients"),
    toolbar(searchField(view, "Filter clients")),
    live(view, () => get("clients", pageQuery(view, "search")), (page) => [
      missingBrokers(page.missing_brokers),
      h(
        "div.slot",
        page.truncated && notice("info", "The brokers have too many connections to list all. Use the filter."),
      ),
      h("div.slot", page.software.length > 0 && stats(page.software.slice(0, SOFTWARE_SHOWN).map(figure))),
      pagedTable(view, "connections", page, columns, empty("No client is connected")),
    ], { seconds: 5 }),
  ];
}
