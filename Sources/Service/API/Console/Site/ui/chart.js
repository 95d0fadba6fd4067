// Charts of values over time. The lines are SVG that stretches; the labels are HTML, which does not.

import { fill, h, svg } from "../core/dom.js";
import { clock } from "../core/format.js";
import { card } from "./widgets.js";

/** The smallest of 1, 2, 4, 6 and 8 times a power of ten that is at least `value`. @param {number} value */
function roundUp(value) {
  const power = 10 ** Math.floor(Math.log10(value));
  return ([1, 2, 4, 6, 8].find((step) => step * power >= value) ?? 10) * power;
}

/** The runs of points without a gap. @param {(string | null)[]} points */
function runs(points) {
  return points.map((point) => point ?? "|").join(" ").split("|").map((run) => run.trim()).filter(Boolean);
}

/**
 * @param {{ label: string, times: number[], series: Series[], format: (value: number | null) => string,
 *   start?: number, end?: number, time?: (time: number) => string }} chart
 */
export function lineChart({ label, times, series, format, start = times[0], end = times.at(-1) ?? 0, time = clock }) {
  const top = roundUp(series.flatMap(({ values }) => values).reduce((a, b) => Math.max(a ?? 0, b ?? 0), 2) ?? 2);
  const across = (/** @type {number} */ at) => 100 * (at - start) / (end - start || 1);
  const lines = series.map(({ values }, index) => {
    const points = values.map((value, at) =>
      value === null ? null : `${across(times[at]).toFixed(2)},${(100 - 100 * value / top).toFixed(2)}`
    );
    const area = (/** @type {string} */ run) => `M${parseFloat(run)},100 ${run}V100z`;
    return svg(
      `g.series-${index}`,
      svg("path.area", { d: runs(points).map(area).join("") }),
      svg("path.line", { d: runs(points).map((run) => `M${run}`).join("") }),
      svg("path.line.dots", { d: runs(points).map((run) => run.includes(" ") ? "" : `M${run}h0`).join("") }),
    );
  });

  /** @param {PointerEvent} event */
  function onpointermove({ currentTarget, clientX }) {
    const plot = /** @type {HTMLElement} */ (currentTarget);
    const cursor = /** @type {HTMLElement} */ (plot.lastElementChild);
    const box = plot.getBoundingClientRect();
    const distances = times.map((at) => Math.abs(across(at) - 100 * (clientX - box.left) / box.width));
    const nearest = distances.indexOf(Math.min(...distances));
    if (nearest < 0) return;
    cursor.style.setProperty("--x", `${across(times[nearest])}%`);
    cursor.classList.toggle("flipped", across(times[nearest]) > 55);
    fill(cursor, h("div", time(times[nearest]), legend(series, (values) => format(values[nearest]))));
  }

  // There is room for the zone only once.
  const ticks = [time(start).split(" ")[0], time((start + end) / 2).split(" ")[0], time(end)];
  const frame = { viewBox: "0 0 100 100", preserveAspectRatio: "none", role: "img", "aria-label": label };
  return h(
    "div.chart",
    h("div.scale", [top, top / 2, 0].map((value) => h("span", format(value)))),
    h("div.plot", { onpointermove }, svg("svg", frame, lines), h("div.cursor", { "data-keep": true })),
    h("div.times", ticks.map((text) => h("span", text))),
  );
}

/** The names of the series in their colours, each with a figure. @param {Series[]} series @param {(values: Series["values"]) => string} figure */
export function legend(series, figure) {
  return series.map(({ name, values }, index) =>
    h("span.legend", { class: `series-${index}` }, name, h("b", figure(values)))
  );
}

/** A live chart is at least this wide, so that its first points do not fill it. */
export const SPAN_MIN_MS = 30_000;

/** @param {string} label @param {number[]} times @param {Series[]} series @param {(value: Figure) => string} format */
export function liveChart(label, times, series, format) {
  const start = Math.min(times[0], (times.at(-1) ?? 0) - SPAN_MIN_MS);
  const latest = legend(series, (values) => format(values.at(-1)));
  return card(label, latest, lineChart({ label, times, series, format, start }));
}
