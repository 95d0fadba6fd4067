// The changes of brokers, zones and the balancer.

import { get } from "../../core/api.js";
import { h } from "../../core/dom.js";
import { bytes, duration, plural } from "../../core/format.js";
import { go } from "../../core/router.js";
import { change, ifAllDone, post } from "../../ui/change.js";
import { notice } from "../../ui/widgets.js";

/** @param {string} zone */
export function drainZone(zone) {
  change({
    title: `Drain ${zone}`,
    text: "The brokers of this zone hand their partitions' leadership to the other zones. They keep their replicas.",
    submit: "Drain zone",
    destructive: true,
    call: () => post("zones/drain", { zone }),
    done: () => `Draining ${zone}.`,
  });
}

/** @param {string} zone */
export function restoreZone(zone) {
  change({
    title: `Restore ${zone}`,
    text: "The brokers of this zone lead partitions again.",
    submit: "Restore zone",
    call: () => post("zones/restore", { zone }),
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
    call: () => post("reassignments/cancel", { all: true }),
    done: ifAllDone((data) => `Cancelled ${plural(data.length, "move")}.`),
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
        label: "Rate limit",
        unit: "bytes per second",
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

/** Says what stopping a broker does to the metadata quorum, if it is a voter. @param {number} id */
async function voterWarnings(id) {
  const { voters, dynamic } = await get("quorum");
  if (!voters.some((voter) => voter.id === id)) return [];
  const majority = Math.floor(voters.length / 2) + 1;
  const remedy = dynamic && voters.length > 1 ? "remove it on the Quorum page before you stop it, or keep" : "keep";
  return [
    `Node ${id} is also a voter of the metadata quorum, which needs ${majority} of its ${
      plural(voters.length, "voter")
    }. ` +
    `It stays a voter, so ${remedy} it running with process.roles=controller.`,
  ];
}

/** @param {number} id */
export function decommission(id) {
  change({
    title: `Decommission broker ${id}`,
    text: "The balancer moves all replicas off this broker. It is not needed as a broker once it is empty.",
    submit: "Decommission",
    warnings: () => voterWarnings(id),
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
    call: () => post("brokers/decommission", { brokers: [id] }),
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
    warnings: () => voterWarnings(id),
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
    call: () => post(`brokers/${id}/log-dirs/${verb.toLowerCase()}`, { path }),
    done: () => `${verb}ed ${path}.`,
  });
}
