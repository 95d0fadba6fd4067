// The live charts of the cluster or of one broker.

import { cluster } from "../core/cluster.js";
import { h } from "../core/dom.js";
import { byteRate, compact, rate } from "../core/format.js";
import { liveChart } from "../ui/chart.js";

/** @param {(overview: API.Overview) => Load | undefined} pick Whose load to show. */
export function trafficCharts(pick) {
  const times = cluster.history.map(({ time }) => time);
  const loads = cluster.history.map(({ overview }) => overview && pick(overview));

  /** @param {string} label @param {typeof rate} format @param {[string, Exclude<keyof Load, "bytes">][]} lines */
  function chart(label, format, ...lines) {
    const series = lines.map(([name, figure]) => ({ name, values: loads.map((load) => load?.[figure] ?? null) }));
    return liveChart(label, times, series, format);
  }

  return h(
    "div.columns",
    chart("Throughput", byteRate, ["In", "bytes_in_per_second"], ["Out", "bytes_out_per_second"]),
    chart("Records", rate, ["In", "records_in_per_second"]),
    chart("Requests", compact, ["Per second", "requests_per_second"]),
  );
}
