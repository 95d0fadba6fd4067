// The page of one broker.

import { get } from "../../core/api.js";
import { isDown } from "../../core/cluster.js";
import { h } from "../../core/dom.js";
import { bytes, count } from "../../core/format.js";
import { may } from "../../core/rights.js";
import { live, liveCluster } from "../../ui/live.js";
import { empty } from "../../ui/states.js";
import {
  actionsColumn,
  column,
  minor,
  numberColumn,
  pagedTable,
  pageQuery,
  tableCard,
  textColumn,
  wideColumn,
} from "../../ui/table.js";
import {
  badge,
  heading,
  menu,
  missingBrokers,
  mono,
  muted,
  smallButton,
  stats,
  status,
  tabs,
  topicLink,
} from "../../ui/widgets.js";
import { configsTab } from "../configs.js";
import { trafficCharts } from "../traffic.js";
import { cordon, decommission, recommission, unregister } from "./actions.js";
import { diskUse } from "./list.js";
import { brokerState } from "./picture.js";

/** @param {API.Broker} broker */
function summary(broker) {
  const { id } = broker;
  const isLeaving = broker.state === "decommissioning" || broker.state === "decommissioned";
  const actions = menu("More actions", [
    may.onCluster("ALTER_CONFIGS") &&
    (isLeaving ? ["Recommission", () => recommission(id)] : ["Decommission", () => decommission(id), "danger"]),
    may.onCluster("ALTER") && (isDown(broker) || broker.state === "decommissioned") &&
    ["Unregister", () => unregister(id), "danger"],
  ]);
  const text = [broker.address, broker.zone].filter(Boolean).join(" · ");
  return [
    heading(`Broker ${id}`, { parent: ["brokers", "Brokers"], text, actions }),
    stats([
      { label: "State", value: brokerState(broker), note: broker.is_controller && "the active controller" },
      { label: "Leads", value: count(broker.leaders), note: "partitions" },
      { label: "Replicas", value: count(broker.replicas) },
      { label: "Logs", value: bytes(broker.bytes) },
      { label: "Connections", value: count(broker.connections) },
    ]),
  ];
}

/** @param {View} view @param {string} id */
function directories(view, id) {
  /** @type {Column<API.LogDirectory>[]} */
  const columns = [
    textColumn("Path", ({ path }) => mono(path)),
    column(
      "State",
      (one) =>
        one.offline ? status("Offline", "bad") : one.cordoned ? status("Cordoned", "warn") : status("Online", "good"),
    ),
    minor(numberColumn("Replicas", (one) => count(one.replicas))),
    minor(numberColumn("Logs", (one) => bytes(one.bytes))),
    numberColumn(
      "Disk",
      ({ total_bytes: total, usable_bytes: free }) =>
        diskUse(free === null ? null : Number(total) - Number(free), total),
    ),
    actionsColumn((one) =>
      may.onCluster("ALTER_CONFIGS") &&
      smallButton(one.cordoned ? "Uncordon" : "Cordon", () => cordon(id, one))
    ),
  ];
  return live(view, () => get("log-dirs", { broker: id }), ({ data, missing_brokers }) => [
    missingBrokers(missing_brokers),
    data.length > 0 && tableCard("Log directories", null, data, columns),
  ], { seconds: 10 });
}

/** @param {View} view @param {string} id */
function replicas(view, id) {
  return live(
    view,
    () => get("brokers/{broker}/replicas", { broker: id, ...pageQuery(view) }),
    (page) =>
      pagedTable(view, "replicas", page, [
        wideColumn(
          "Partition",
          (one) => [topicLink(one.topic), muted(`-${one.partition}`), one.future && [" ", badge("Copy", "info")]],
        ),
        minor(textColumn("Directory", ({ path }) => muted(mono(path)))),
        numberColumn("Behind by", (one) => count(one.offset_lag)),
        numberColumn("Size", (one) => bytes(one.bytes)),
      ], empty("This broker has no replicas")),
    { seconds: 10 },
  );
}

/** @param {View} view */
export function brokerPage(view) {
  const id = view.get("id");
  const find = (/** @type {API.Overview} */ { brokers }) => brokers.find((broker) => String(broker.id) === id);
  const unknown = () => [
    heading(`Broker ${id}`, { parent: ["brokers", "Brokers"] }),
    h("div.card", empty("Not found", "No broker with this id is registered.")),
  ];
  return [
    liveCluster(view, (overview) => {
      const broker = find(overview);
      return broker ? summary(broker) : unknown();
    }),
    h(
      "div.stack",
      tabs(view, "broker", { id }, [
        ["load", "Load and disks", () => [liveCluster(view, () => trafficCharts(find)), directories(view, id)]],
        ["replicas", "Replicas", () => replicas(view, id)],
        ["configs", "Configs", () => configsTab(view, { type: "broker", name: id })],
        ["loggers", "Log levels", () => configsTab(view, { type: "broker_logger", name: id })],
      ]),
    ),
  ];
}
