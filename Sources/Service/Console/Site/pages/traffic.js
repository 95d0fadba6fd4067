// The live charts of the cluster or of one broker.

import { cluster } from "../core/cluster.js";
import { h } from "../core/dom.js";
import { byteRate, compact, rate } from "../core/format.js";
import { legend, lineChart } from "../ui/chart.js";
import { card } from "../ui/widgets.js";

/** A chart is at least this wide, so that its first points do not fill it. */
const SPAN_MIN_MS = 30_000;

/** @param {(overview: API.Overview) => Load | undefined} pick Whose load to show. */
export function trafficCharts(pick) {
  const times = cluster.history.map(({ time }) => time);
  const loads = cluster.history.map(({ overview }) => overview && pick(overview));
  const start = Math.min(times[0], (times.at(-1) ?? 0) - SPAN_MIN_MS);

  /** @param {string} label @param {typeof rate} format @param {[string, Exclude<keyof Load, "bytes">][]} lines */
  function chart(label, format, ...lines) {
    const series = lines.map(([name, figure]) => ({ name, values: loads.map((load) => load?.[figure] ?? null) }));
    const latest = legend(series, (values) => format(values.at(-1)));
    return card(label, latest, lineChart({ label, times, series, format, start }));
  }

  return h(
    "div.columns",
    chart("Throughput", byteRate, ["In", "bytes_in_per_second"], ["Out", "bytes_out_per_second"]),
    chart("Records", rate, ["In", "records_in_per_second"]),
    chart("Requests", compact, ["Per second", "requests_per_second"]),
  );
}
