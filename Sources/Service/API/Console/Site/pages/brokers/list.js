// Brokers and zones, and the replicas that move between them.

import { get, optional } from "../../core/api.js";
import { h } from "../../core/dom.js";
import { byteRate, bytes, count, duration, MISSING, plural, words } from "../../core/format.js";
import { may } from "../../core/rights.js";
import { live, liveCluster } from "../../ui/live.js";
import { allClear } from "../../ui/states.js";
import { column, minor, numberColumn, table, tableCard, wideColumn } from "../../ui/table.js";
import {
  badge,
  brokerLink,
  button,
  card,
  facts,
  heading,
  meter,
  mono,
  muted,
  notice,
  smallButton,
  tabs,
  topicLink,
} from "../../ui/widgets.js";
import { configsTab } from "../configs.js";
import { electLeaders } from "../topics/actions.js";
import { replica } from "../topics/partitions.js";
import { cancelMoves, configureBalancer, drainZone, restoreZone } from "./actions.js";
import { brokerState, zonePicture } from "./picture.js";

const MOVES_SHOWN = 50;

/** How full a disk is. @param {number | null} used @param {API.Int64 | null} total */
export function diskUse(used, total) {
  if (used === null || total === null) return MISSING;
  const fraction = used / (Number(total) || 1);
  return [
    `${Math.round(100 * fraction)}% of ${bytes(total)}`,
    meter(fraction, fraction > 0.9 ? "bad" : fraction > 0.8 ? "warn" : "info"),
  ];
}

/** @type {Column<API.Broker>[]} */
const columns = [
  column("Broker", ({ id }) => brokerLink(id)),
  column("State", brokerState),
  minor(column("Address", ({ address }) => mono(address ?? MISSING))),
  numberColumn("In", (broker) => byteRate(broker.bytes_in_per_second)),
  numberColumn("Out", (broker) => byteRate(broker.bytes_out_per_second)),
  minor(numberColumn("Connections", (broker) => count(broker.connections))),
  minor(numberColumn("Logs", (broker) => bytes(broker.bytes))),
  minor(
    numberColumn(
      "Disk",
      ({ disk_used_bytes: used, disk_total_bytes: total }) => diskUse(used === null ? null : Number(used), total),
    ),
  ),
];

/** @param {API.ReassignmentPage} page */
function moves({ data, total }) {
  if (total === 0) return card("Moves in progress", null, allClear("No replica is moving"));
  /** @param {API.Reassignment} move */
  const path = ({ replicas, target, adding, removing }) => [
    replicas.filter((id) => !adding.includes(id)).map((id) =>
      removing.includes(id) ? replica(id, "leaving", "warn") : replica(id, "stays", "plain")
    ),
    muted("→ "),
    target.map((id) => adding.includes(id) ? replica(id, "joining", "info") : replica(id, "stays", "plain")),
  ];
  return tableCard(
    "Moves in progress",
    [plural(total, "partition"), may.onCluster("ALTER") && smallButton("Cancel all", cancelMoves)],
    data,
    [
      wideColumn("Partition", ({ topic, partition }) => [topicLink(topic), muted(`-${partition}`)]),
      column("Replicas", path),
      numberColumn(
        "Copied",
        ({ copied_bytes: copied, total_bytes: all, obstacle }) =>
          obstacle ?? [`${bytes(copied)} of ${bytes(all)}`, meter(Number(copied) / Number(all))],
      ),
    ],
  );
}

/** @type {Record<string, string>} */
const MODES = {
  off: "It moves replicas only off decommissioned brokers.",
  membership: "It moves replicas when brokers join or leave.",
  continuous: "It keeps replicas and leaders even at all times.",
};

/** @param {API.Balancer} state */
function balancer(state) {
  const isIdle = state.running.length + state.waiting_moves === 0;
  const time = state.held_up ? "held up" : `about ${duration(state.seconds_left)}`;
  const left = `${bytes(state.remaining_bytes)}, ${time}`;
  return card(
    "Balancer",
    may.onCluster("ALTER_CONFIGS") && smallButton("Configure", () => configureBalancer(state)),
    h(
      "div.body",
      facts([
        ["Mode", [words(state.mode), muted(` · ${MODES[state.mode]}`)]],
        ["Rate limit", byteRate(state.bytes_per_second)],
        [
          "Work",
          isIdle
            ? "None"
            : `${plural(state.running.length, "move")} running, ${count(state.waiting_moves)} waiting: ${left}`,
        ],
      ]),
      state.obstacles.map((text) => notice("warn", text)),
    ),
  );
}

/** @param {View} view */
function layout(view) {
  /** The picture does not wait for these, which need a controller. @type {API.Zone[]} */
  let zones = [];
  /** @param {string | null} name */
  function zoneActions(name) {
    const zone = zones.find((one) => one.zone === name);
    if (!zone || name === null || zones.length < 2) return null;
    return [
      zone.partitions_at_risk > 0 && badge(`Needed by ${plural(zone.partitions_at_risk, "partition")}`, "warn"),
      zone.state !== "leads" && badge(words(zone.state), "info"),
      may.onCluster("ALTER_CONFIGS") &&
      (zone.state === "leads"
        ? smallButton("Drain", () => drainZone(name))
        : smallButton("Restore", () => restoreZone(name))),
    ];
  }
  const loadMoves = async () => {
    optional(get("zones")).then((list) => zones = list?.data ?? []);
    return await get("reassignments", { limit: MOVES_SHOWN });
  };
  return [
    liveCluster(
      view,
      (overview) => [zonePicture(overview, zoneActions), h("div.card", table("Brokers", overview.brokers, columns))],
    ),
    may.onCluster("DESCRIBE") &&
    h("div.columns.halves", live(view, loadMoves, moves, { seconds: 2 }), live(view, () => get("balancer"), balancer)),
  ];
}

/** @param {View} view */
export function brokersPage(view) {
  return [
    heading("Brokers", { actions: may.onCluster("ALTER") && button("Elect preferred leaders", () => electLeaders()) }),
    tabs(view, "brokers", {}, [
      ["zones", "Zones and moves", layout],
      ["configs", "Configs of all brokers", () => configsTab(view, { type: "broker_defaults" })],
    ]),
  ];
}
