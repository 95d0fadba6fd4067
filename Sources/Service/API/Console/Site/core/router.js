// Views and their URLs. Names are in the query of the fragment, where a browser leaves `..` and `%2F` alone.

import { leavePage, queryString } from "./api.js";

const refreshes = new EventTarget();

/** The URL of a view. @param {string} path @param {Query} query */
export const href = (path, query = {}) => `#/${path}${queryString(query)}`;

/** @param {string} path @param {Query} [query] */
export function go(path, query) {
  const before = location.hash;
  location.hash = href(path, query);
  // The event comes later, and until then the old page could ask for what the user has just deleted.
  if (location.hash !== before) leavePage();
}

/** Reloads the live regions of the page. */
export function refresh() {
  refreshes.dispatchEvent(new Event("refresh"));
}

/** Builds the page again. */
export function redraw() {
  dispatchEvent(new Event("hashchange"));
}

/** How far the page has come, if that is not in its URL. @type {Query} */
let progress = {};

/** Notes parameters with which the page would continue on another broker. @param {Query} query */
export function noteProgress(query) {
  progress = query;
}

/** The fragment that continues this page on another broker. */
export function portableHash() {
  const further = queryString(progress);
  return location.hash + (location.hash.includes("?") ? further.replace("?", "&") : further);
}

/** Calls `show` now and after each navigation. @param {(path: string, view: View) => void} show */
export function route(show) {
  const navigate = () => {
    const signal = leavePage();
    progress = {};
    const [, path = "", query = ""] = location.hash.match(/^#\/([^?]*)\??(.*)/s) ?? [];
    const parameters = new URLSearchParams(query);
    show(path, {
      signal,
      get: (name) => parameters.get(name) ?? "",
      set(changes) {
        if (signal.aborted) return;
        for (const [name, value] of Object.entries(changes)) {
          if (value === "") parameters.delete(name);
          else parameters.set(name, value);
        }
        history.replaceState(null, "", href(path, Object.fromEntries(parameters)));
        refresh();
      },
      onRefresh: (listener) => refreshes.addEventListener("refresh", listener, { signal }),
    });
  };
  addEventListener("hashchange", navigate);
  navigate();
}
