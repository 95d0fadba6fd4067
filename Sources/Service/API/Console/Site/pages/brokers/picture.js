// The picture of the zones and their brokers.

import { isDown } from "../../core/cluster.js";
import { h } from "../../core/dom.js";
import { byteRate, bytes, count, plural } from "../../core/format.js";
import { href } from "../../core/router.js";
import { badge, muted, status } from "../../ui/widgets.js";

/** @param {API.Broker} broker */
export function brokerState(broker) {
  return status(broker.state, isDown(broker) ? "bad" : broker.state === "active" ? "good" : "warn");
}

/** @param {API.Broker} broker @param {number} most The most replicas that a broker has. */
function tile(broker, most) {
  const share = (/** @type {number} */ replicas) => h("span", { "--fill": (replicas / (most || 1)).toFixed(3) });
  return h(
    "a.tile",
    { href: href("broker", { id: broker.id }), class: isDown(broker) && "down" },
    h("div", h("b", `Broker ${broker.id}`), broker.is_controller && badge("Controller", "info"), brokerState(broker)),
    h("span.cells", share(broker.leaders), share(broker.replicas - broker.leaders)),
    h(
      "div",
      muted(`Leads ${count(broker.leaders)} of ${count(broker.replicas)}`),
      !isDown(broker) && broker.bytes !== null &&
        muted(`${byteRate(broker.bytes_in_per_second)} in · ${bytes(broker.bytes)}`),
    ),
  );
}

/** @param {API.Overview} overview @param {(zone: string | null) => Child} [aside] Beside the name of a zone. */
export function zonePicture({ brokers }, aside) {
  const most = Math.max(...brokers.map(({ replicas }) => replicas));
  const zones = [...new Set(brokers.map(({ zone }) => zone))].sort();
  return h(
    "div.zones",
    zones.map((zone) => {
      const members = brokers.filter((broker) => broker.zone === zone);
      return h(
        "section.card.zone",
        h(
          "header",
          h("h2", zone ?? "Without a zone"),
          h("div.actions", aside?.(zone) ?? plural(members.length, "broker")),
        ),
        h("div.tiles", members.map((broker) => tile(broker, most))),
      );
    }),
  );
}
