// The changes of brokers, zones and the balancer.

import { h } from "../../core/dom.js";
import { bytes, duration, plural } from "../../core/format.js";
import { go } from "../../core/router.js";
import { change, checkOutcomes } from "../../ui/change.js";
import { notice } from "../../ui/widgets.js";

/** @param {string} zone */
export function drainZone(zone) {
  change({
    title: `Drain ${zone}`,
    text: "The brokers of this zone hand their partitions' leadership to the other zones. They keep their replicas.",
    submit: "Drain zone",
    destructive: true,
    call: () => ({ method: "POST", path: "zones/drain", body: { zone } }),
    done: () => `Draining ${zone}.`,
  });
}

/** @param {string} zone */
export function restoreZone(zone) {
  change({
    title: `Restore ${zone}`,
    text: "The brokers of this zone lead partitions again.",
    submit: "Restore zone",
    call: () => ({ method: "POST", path: "zones/restore", body: { zone } }),
    done: () => `Restored ${zone}.`,
  });
}

export function cancelMoves() {
  change({
    title: "Cancel all moves",
    text:
      "The partitions keep their old replicas. What has been copied is deleted. The balancer may start its moves again.",
    submit: "Cancel moves",
    destructive: true,
    call: () => ({ method: "POST", path: "reassignments/cancel", body: { all: true } }),
    done(/** @type {API.PartitionOutcomeList} */ { data }) {
      checkOutcomes(data);
      return `Cancelled ${plural(data.length, "move")}.`;
    },
  });
}

/** @param {API.Balancer} balancer */
export function configureBalancer(balancer) {
  change({
    title: "Configure the balancer",
    fields: [
      { name: "mode", label: "Mode", options: ["off", "membership", "continuous"], value: balancer.mode, short: true },
      {
        name: "rate",
        label: "Bytes per second",
        type: "integer",
        value: balancer.bytes_per_second,
        required: true,
        short: true,
      },
    ],
    submit: "Save",
    call: ({ mode, rate }) => ({ method: "PATCH", path: "balancer", body: { mode, bytes_per_second: rate.trim() } }),
    done: () => "Configured the balancer.",
  });
}

/** @param {number} id */
export function decommission(id) {
  change({
    title: `Decommission broker ${id}`,
    text: "The balancer moves all replicas off this broker. You can stop it when it is empty.",
    submit: "Decommission",
    destructive: true,
    preview: {
      call: () => ({ method: "GET", path: "balancer/plan", query: { decommission: id } }),
      render: (/** @type {API.BalancerPlan} */ plan) =>
        h(
          "div.notes",
          `${plural(plan.moves.length, "move")} with ${bytes(plan.bytes)}, in about ${duration(plan.seconds)}.`,
          plan.obstacles.map((text) => notice("warn", text)),
        ),
    },
    call: () => ({ method: "POST", path: "brokers/decommission", body: { brokers: [id] } }),
    done: () => `Decommissioning broker ${id}.`,
  });
}

/** @param {number} id */
export function recommission(id) {
  change({
    title: `Recommission broker ${id}`,
    text: "The broker may hold replicas again.",
    submit: "Recommission",
    call: () => ({ method: "DELETE", path: `brokers/${id}/decommission` }),
    done: () => `Recommissioned broker ${id}.`,
  });
}

/** @param {number} id */
export function unregister(id) {
  change({
    title: `Unregister broker ${id}`,
    text: "The cluster forgets this broker. Do this only for one that will not return.",
    submit: "Unregister",
    destructive: true,
    confirm: String(id),
    call: () => ({ method: "DELETE", path: `brokers/${id}` }),
    done() {
      go("brokers");
      return `Unregistered broker ${id}.`;
    },
  });
}

/** Cordons a log directory, or ends that. @param {string} id @param {API.LogDirectory} directory */
export function cordon(id, { path, cordoned }) {
  const verb = cordoned ? "Uncordon" : "Cordon";
  change({
    title: `${verb} a log directory`,
    text: `${path} ${cordoned ? "gets new replicas again." : "keeps its replicas, but gets no new ones."}`,
    submit: verb,
    call: () => ({ method: "POST", path: `brokers/${id}/log-dirs/${verb.toLowerCase()}`, body: { path } }),
    done: () => `${verb}ed ${path}.`,
  });
}
