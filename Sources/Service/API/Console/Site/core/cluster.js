// Watches the cluster's overview for all pages, and keeps its recent history for the charts.

import { ApiError, get } from "./api.js";

const INTERVAL_MS = 1000;
const TIMEOUT_MS = 5000;

/** The charts show at most five minutes. */
const HISTORY_MS = 300_000;

const updates = new EventTarget();

export const cluster = {
  /** The last answer. @type {API.Overview | null} */
  overview: null,
  /** Why the last request failed. @type {ApiError | null} */
  error: null,
  /** Oldest first. @type {{ time: number, overview: API.Overview | null }[]} */
  history: [],
};

/** Calls `listener` after each answer or failure. @param {() => void} listener @param {AbortSignal} [signal] */
export function onCluster(listener, signal) {
  updates.addEventListener("update", listener, { signal });
}

/** Returns after `ms`, but not while the tab is hidden: a console out of sight costs the cluster nothing. @param {number} ms */
export async function pause(ms) {
  await new Promise((resolve) => setTimeout(resolve, ms));
  if (document.hidden) await new Promise((resolve) => addEventListener("visibilitychange", resolve, { once: true }));
}

export async function watchCluster() {
  while (true) {
    const time = Date.now();
    try {
      cluster.overview = await get("overview", {}, { timeoutMs: TIMEOUT_MS });
      cluster.error = null;
    } catch (error) {
      if (!(error instanceof ApiError)) throw error;
      cluster.error = error;
    }
    const history = cluster.history.filter((sample) => sample.time > time - HISTORY_MS);
    // A chart draws no line across the time in which the tab was hidden.
    if (time - (history.at(-1)?.time ?? time) > 2 * TIMEOUT_MS) history.push({ time: time - 1, overview: null });
    cluster.history = [...history, { time, overview: cluster.error ? null : cluster.overview }];
    updates.dispatchEvent(new Event("update"));
    await pause(time + INTERVAL_MS - Date.now());
  }
}

/** @param {API.Broker} broker */
export const isDown = (broker) => broker.state === "down" || broker.state === "unresponsive";

/** The condition of the cluster, and what is wrong with it. @param {API.Overview} overview */
export function health(overview) {
  const { brokers, offline_partitions: offline, under_replicated_partitions: short } = overview;
  const partitions = (/** @type {number} */ n) => n === 1 ? "1 partition is" : `${n} partitions are`;
  const down = brokers.filter(isDown).map((broker) => broker.id);
  const problems = [
    down.length > 0 && (down.length === 1 ? `Broker ${down} is down.` : `Brokers ${down.join(", ")} are down.`),
    overview.controller_id === null && "No controller is active.",
    offline > 0 && `${partitions(offline)} offline.`,
    short > 0 && `${partitions(short)} under-replicated.`,
  ].filter((problem) => problem !== false);
  /** @type {[Tone, string]} */
  const [tone, label] = offline > 0 || overview.controller_id === null
    ? ["bad", "Impaired"]
    : problems.length > 0
    ? ["warn", "Degraded"]
    : ["good", "Healthy"];
  return { tone, label, problems };
}
