// Regions of a page that load their content and keep it current.

import { ApiError } from "../core/api.js";
import { cluster, onCluster, pause } from "../core/cluster.js";
import { h, patch } from "../core/dom.js";
import { clock } from "../core/format.js";
import { failure, loading } from "./states.js";
import { notice } from "./widgets.js";

/**
 * A region that repeats a request. While the node is away it keeps its last content, and says how old that is.
 * The content is patched, so it must not hold state of its own: fields belong outside.
 * @template T
 * @param {View} view @param {() => Promise<T>} load @param {(data: T) => Child} render
 * @param {object} options
 * @param {number} [options.seconds] Between two requests; 0 for none but those after a change.
 * @param {() => Child} [options.head] Stands in for a heading that is part of the content, while there is none.
 * @param {boolean} [options.isOptional] Shows nothing in place of the states.
 */
export function live(view, load, render, { seconds = 3, head, isOptional = false } = {}) {
  const region = h("div.live", { "aria-busy": "true" }, head?.(), !isOptional && loading());
  /** @type {{ data: T, time: number } | null} */
  let last = null;
  let round = 0;

  async function update() {
    const mine = ++round;
    const isCurrent = () => mine === round && !view.signal.aborted;
    let problem = null;
    try {
      const data = await load();
      if (isCurrent()) last = { data, time: Date.now() };
    } catch (error) {
      if (!(error instanceof ApiError)) throw error;
      problem = error;
    }
    if (!isCurrent()) return;
    if (problem && !problem.isTransient) last = null;
    if (last) {
      const age = problem && notice("warn", `${problem.message} This is the state of ${clock(last.time)}.`);
      patch(region, h("div.slot", age), render(last.data));
    } else if (problem) {
      patch(region, head?.(), !isOptional && h("div.card", failure(problem, update)));
    }
    region.removeAttribute("aria-busy");
    // To repeat a denied request would only fill the audit log.
    if (seconds === 0 || problem?.status === 403 || problem?.status === 400) return;
    await pause(seconds * 1000);
    if (isCurrent()) update();
  }

  view.onRefresh(update);
  update();
  return region;
}

/** A region that shows the cluster's overview, which arrives each second. @param {View} view @param {(overview: API.Overview) => Child} render */
export function liveCluster(view, render) {
  const region = h("div.live");
  function update() {
    const { overview, error } = cluster;
    region.classList.toggle("stale", error !== null && overview !== null);
    patch(region, overview ? render(overview) : error ? h("div.card", failure(error, update)) : loading());
  }
  onCluster(update, view.signal);
  update();
  return region;
}
