// The connectors of a Connect cluster, and one connector with its tasks.

import { ApiError, get, optional } from "../../core/api.js";
import { h } from "../../core/dom.js";
import { count, duration, plural, words } from "../../core/format.js";
import { go } from "../../core/router.js";
import { change } from "../../ui/change.js";
import { copyable, openDialog, withLoaded } from "../../ui/dialog.js";
import { live } from "../../ui/live.js";
import { empty } from "../../ui/states.js";
import { column, listTab, minor, numberColumn, tableCard, textColumn } from "../../ui/table.js";
import { addButton, button, groupLink, heading, link, menu, mono, muted } from "../../ui/widgets.js";
import { noticeSlot, stats, status, tabs, topicLink } from "../../ui/widgets.js";
import { createConnector, editConnector, pathOf, read } from "./form.js";

/** @type {Record<string, Tone>} */
const TONES = { running: "good", failed: "bad", paused: "plain", stopped: "plain" };

const stateOf = (/** @type {{ state: string }} */ { state }) => status(state, TONES[state] ?? "warn");

/** @param {Connector} connector */
const running = ({ tasks }) => `${tasks.filter(({ state }) => state === "running").length} of ${tasks.length}`;

/** Without a worker, a page shows neither an empty list nor the last states. @param {string} cluster */
async function loadCluster(cluster) {
  const found = await get("connect/{cluster}", { cluster });
  if (found.error) throw new ApiError(409, `The state is unknown: ${found.error}`);
  return found;
}

/** The topics that a connector has read or written. @param {string} cluster @param {string} name */
async function topicsOf(cluster, name) {
  /** @type {Record<string, { topics: string[] } | undefined> | null} */
  const used = await optional(read(cluster, "connectors", name, "topics"));
  return used?.[name]?.topics ?? [];
}

/** @param {(cluster: API.ConnectCluster) => boolean} isWanted */
async function connectorsOf(isWanted) {
  const clusters = await Promise.all((await get("connect")).data.filter(isWanted).map(({ name }) => loadCluster(name)));
  return clusters.flatMap(({ name, connectors }) => connectors.map((one) => ({ ...one, cluster: name })));
}

/** @type {Column<Connector & { cluster: string }>[]} */
const columns = [
  textColumn("Connector", ({ cluster, name }) => link(name, "connector", { cluster, name })),
  minor(column("Type", ({ type }) => words(type))),
  column("State", stateOf),
  numberColumn("Running tasks", running),
  numberColumn("Lag", ({ lag }) => count(lag)),
  textColumn("Problem", ({ cause }) => cause),
];

/** It asks about each connector, so it loads once. @param {View} view @param {string} topic */
export function connectorsOfTopic(view, topic) {
  async function load() {
    const found = [];
    for (const one of await connectorsOf(() => true)) {
      if (view.signal.aborted) break;
      if ((await topicsOf(one.cluster, one.name)).includes(topic)) found.push(one);
    }
    return found;
  }
  const none = () => h("div.card", empty("No connector has used this topic"));
  return live(view, load, (all) => all.length > 0 ? tableCard("Connectors", null, all, columns) : none(), {
    seconds: 0,
  });
}

/** The sink that a group belongs to, if any. @param {View} view @param {string} id */
export function connectorOfGroup(view, id) {
  async function load() {
    const all = await connectorsOf(({ sink_group_prefix }) => id.startsWith(sink_group_prefix ?? "connect-"));
    return all.filter(({ group }) => group === id);
  }
  return live(view, load, (all) => all.length > 0 && tableCard("Connector", null, all, columns), {
    seconds: 0,
    isOptional: true,
  });
}

/** @param {View} view */
export function connectorsPage(view) {
  async function clusters() {
    const { data } = await get("connect");
    return { data, chosen: data.find(({ name }) => name === view.get("tab")) ?? data.at(0) };
  }
  async function load() {
    const cluster = (await clusters()).chosen?.name;
    return {
      cluster,
      data: cluster ? (await loadCluster(cluster)).connectors.map((one) => ({ ...one, cluster })) : [],
    };
  }
  const advice = "Set apus.connect.allowed.urls, and run apus connect up. You need Describe on the workers' group.";
  const none = (/** @type {{ cluster?: string }} */ { cluster }) =>
    cluster ? empty("No connectors yet") : empty("No Connect cluster", advice);
  const head = (/** @type {Child} */ actions = null) => heading("Connectors", { actions });
  return [
    live(view, clusters, ({ data, chosen }) => [
      head(chosen?.may_change && addButton("Create connector", () => createConnector(chosen.name))),
      chosen && tabs(view, "connectors", {}, data.map(({ name }) => [name, name, () => null])),
    ], { head, isOptional: true }),
    listTab(view, "connectors", load, columns, none, null, ({ name, state }) => `${name} ${state}`),
  ];
}

/** @param {string} cluster @param {string} name */
function showTraces(cluster, name) {
  withLoaded(name, () => read(cluster, "connectors", name, "status"), (/** @type {Traces} */ { connector, tasks }) => {
    const traces = new Set([connector, ...tasks].flatMap(({ trace }) => trace ?? []));
    openDialog("Traces", "drawer", h("div.body", copyable([...traces].join("\n") || "Nothing fails now.", "traces")));
  });
}

/** @param {ConnectCluster} cluster @param {Connector} connector */
function actions({ name: cluster, may_see_configs, may_operate, may_change }, connector) {
  const { name, state, cause } = connector;
  /** @param {string} verb @param {Call["method"]} method @param {string} suffix @param {string} text @returns {[string, () => void]} */
  const action = (verb, method, suffix, text) => [verb, () =>
    change({
      title: `${verb}: ${name}`,
      text,
      submit: verb,
      ...method === "DELETE" && { destructive: true, confirm: name },
      call: () => ({ method, path: pathOf(cluster, "connectors", name) + suffix }),
      done() {
        if (!suffix) go("connectors", { tab: cluster });
        return "The workers have accepted the change.";
      },
    })];
  const restart = `/restart?includeTasks=true&onlyFailed=${Boolean(cause)}`;
  return [
    may_see_configs && cause && button("Show traces", () => showTraces(cluster, name)),
    may_change && button("Edit", () => editConnector(cluster, connector)),
    may_operate && [
      TONES[state] === "plain"
        ? button(...action("Resume", "PUT", "/resume", "It continues from its offsets."))
        : button(...action("Pause", "PUT", "/pause", "It copies nothing until you resume it.")),
      button(...action("Restart", "POST", restart, cause ? "What has failed restarts." : "All tasks restart.")),
    ],
    menu("More actions", [
      state === "stopped"
        ? may_change && action("Reset offsets", "DELETE", "/offsets", "It will copy its records again.")
        : may_operate && action("Stop", "PUT", "/stop", "Its tasks end, and you can reset its offsets."),
      may_change &&
      action("Delete", "DELETE", "", "Its offsets stay, so a new connector of this name continues there."),
    ]),
  ];
}

/** @param {View} view */
export function connectorPage(view) {
  const name = view.get("name");
  async function load() {
    const cluster = await loadCluster(view.get("cluster"));
    const one = cluster.connectors.find((one) => one.name === name);
    if (!one) throw new ApiError(404, "The workers do not list this connector. A new one takes a moment.");
    /** @type {Settings | null} */
    const config = cluster.may_see_configs ? await optional(read(cluster.name, "connectors", name, "config")) : null;
    return { cluster, one, config, topics: await topicsOf(cluster.name, name) };
  }
  const list = `connectors?tab=${view.get("cluster")}`;
  const head = (parts = {}) => heading(name, { parent: [list, "Connectors"], ...parts });
  return live(view, load, ({ cluster, one, config, topics }) => [
    head({ text: [one.class, ` on ${cluster.name}`], actions: actions(cluster, one) }),
    noticeSlot("bad", one.cause),
    stats([
      { label: "State", value: stateOf(one), note: one.restarts ? plural(one.restarts, "automatic restart") : null },
      {
        label: "Running tasks",
        value: running(one),
        note: one.bounds && `scales from ${one.bounds.min} to ${one.bounds.max}`,
      },
      one.group !== null && { label: "Lag", value: count(one.lag), note: groupLink(one.group) },
      one.group !== null && { label: "Lag in time", value: duration(one.lag_seconds) },
    ]),
    tableCard("Tasks", one.scaling, one.tasks, [
      column("Task", ({ id }) => id),
      column("State", stateOf),
      column("Worker", ({ worker }) => worker),
      textColumn("Problem", ({ cause }) => cause),
    ]),
    topics.length > 0 && tableCard("Topics", null, topics.toSorted(), [textColumn("Topic", topicLink)]),
    config && tableCard("Configs", null, Object.keys(config).sort(), [
      textColumn("Name", mono),
      textColumn("Value", (key) => config[key] ?? muted("Hidden")),
    ]),
  ], { head });
}
