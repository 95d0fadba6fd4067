// The consoles of the other brokers. They are looked up in advance, because a dead node cannot name them.

import { get, optional, PREFIX } from "../core/api.js";
import { cluster, isDown } from "../core/cluster.js";
import { h } from "../core/dom.js";
import { may } from "../core/rights.js";
import { portableHash } from "../core/router.js";
import { session } from "../core/session.js";

/** More links would not help, and each costs a request. */
const BROKERS_MAX = 6;

/** The port of each broker's console; null if it has none, or has not told it yet. @type {Map<number, string | null>} */
const ports = new Map();

const ownPort = () => location.port || (location.protocol === "https:" ? "443" : "80");

/** @param {API.Broker} broker */
const hostOf = ({ address }) => address?.replace(/:\d+$/, "");

/** @param {number} id */
async function lookUp(id) {
  ports.set(id, null);
  const configs = await optional(get("configs", { type: "broker", name: id }, {}));
  const listeners = configs?.data.find(({ name }) => name === "apus.management.listeners")?.value ?? "";
  const start = `${session()?.listener}://`.toUpperCase();
  const listener = listeners.split(",").find((one) => one.trim().toUpperCase().startsWith(start));
  ports.set(id, listener?.match(/:(\d+)\s*$/)?.[1] ?? null);
}

/** Asks the active brokers that have not been asked yet. */
export function findOtherConsoles() {
  if (cluster.error || !may.onCluster("DESCRIBE_CONFIGS")) return;
  for (const { id, state } of cluster.overview?.brokers ?? []) {
    if (state === "active" && !ports.has(id) && ports.size < BROKERS_MAX) lookUp(id);
  }
}

/** Links to this view on the other brokers. There are none behind a proxy, which alone knows the way to them. */
export function otherConsoles() {
  const brokers = cluster.overview?.brokers ?? [];
  const own = brokers.find(({ id }) => id === cluster.overview?.node_id);
  if (!own || PREFIX !== "") return [];
  const isDirect = ports.get(own.id) ? ports.get(own.id) === ownPort() : hostOf(own) === location.hostname;
  if (!isDirect) return [];
  // Without the right to read their configs, brokers on other hosts most likely have the same port.
  const portOf = (/** @type {API.Broker} */ broker) =>
    ports.size > 0 ? ports.get(broker.id) : hostOf(broker) !== hostOf(own) && ownPort();
  const others = brokers.filter((broker) => broker !== own && !isDown(broker) && hostOf(broker) && portOf(broker));
  return others.slice(0, BROKERS_MAX).map((broker) => {
    const href = `${location.protocol}//${hostOf(broker)}:${portOf(broker)}/${portableHash()}`;
    return h("a", { href }, `broker ${broker.id}`);
  });
}
