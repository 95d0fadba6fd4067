// The report of one day.

import { get, segment } from "../../core/api.js";
import { h } from "../../core/dom.js";
import { byteRate, bytes, count, duration, percent } from "../../core/format.js";
import { legend, lineChart } from "../../ui/chart.js";
import { saveResponse } from "../../ui/dialog.js";
import { live } from "../../ui/live.js";
import { allClear } from "../../ui/states.js";
import { numberColumn, tableCard, wideColumn } from "../../ui/table.js";
import { button, card, groupLink, heading, mono, notice, stats } from "../../ui/widgets.js";
import { diskUse } from "../brokers/list.js";
import { findingList } from "../findings.js";
import { availabilityTone } from "./list.js";

/** @param {API.DailyReport} report */
function charts({ points, start, end, time_zone: timeZone }) {
  const hours = new Intl.DateTimeFormat("en-GB", {
    timeZone,
    hour: "2-digit",
    minute: "2-digit",
    timeZoneName: "shortOffset",
  });
  const axis = {
    times: points.map(({ time }) => Date.parse(time)),
    start: Date.parse(start),
    end: Date.parse(end),
    time: (/** @type {number} */ time) => hours.format(time).replace("GMT", "UTC").replace(/\+0$/, ""),
  };
  /** @param {string} label @param {(value: number | null) => string} format @param {[string, Exclude<keyof API.ReportPoint, "time">][]} lines */
  function chart(label, format, ...lines) {
    const series = lines.map(([name, figure]) => ({ name, values: points.map((point) => point[figure]) }));
    return card(label, legend(series, () => ""), lineChart({ label, series, format, ...axis }));
  }
  return h(
    "div.columns",
    chart("Traffic", byteRate, ["In", "bytes_in_per_second"], ["Out", "bytes_out_per_second"]),
    chart("Probe latency", (ms) => duration(ms === null ? null : ms / 1000), ["Mean", "probe_ms"], [
      "Longest",
      "probe_max_ms",
    ]),
  );
}

/** @param {API.DailyReport} report */
function content(report) {
  const { date, availability, target, findings, disks, lags, advice } = report;
  const save = () => saveResponse(`apus-report-${date}.html`, { method: "GET", path: `reports/${segment(date)}/html` });
  return [
    heading(date, {
      parent: ["reports", "Reports"],
      text: `${report.complete ? "The whole day" : "The day so far"}, in ${report.time_zone}`,
      actions: button("Download", save, { icon: "download" }),
    }),
    stats([
      {
        label: "Availability",
        value: percent(availability.percent),
        note: target && `target ${percent(target.percent)}`,
        tone: availabilityTone(availability.percent, target),
      },
      { label: "Downtime", value: duration(availability.downtime_seconds) },
      { label: "Findings", value: count(findings.length + report.omitted_findings) },
      { label: "Produced", value: bytes(report.bytes_in) },
      { label: "Fetched", value: bytes(report.bytes_out) },
    ]),
    charts(report),
    card("Findings", null, findings.length > 0 ? findingList(findings) : allClear("No findings on this day")),
    h(
      "div.columns.halves",
      disks.length > 0 && tableCard("Disks", null, disks, [
        wideColumn("Directory", ({ broker, path }) => [`Broker ${broker} `, mono(path)]),
        numberColumn("Used", (disk) => diskUse(Number(disk.total_bytes) * disk.used_percent / 100, disk.total_bytes)),
        numberColumn("Full in", ({ full_in_hours: hours }) => duration(hours === null ? null : hours * 3600)),
      ]),
      lags.length > 0 && tableCard("Largest lag", null, lags, [
        wideColumn("Group", ({ group }) => groupLink(group)),
        numberColumn("Records", ({ records }) => count(records)),
      ]),
    ),
    advice.length > 0 && card("Advice", null, h("div.body", advice.map(({ text }) => notice("info", text)))),
  ];
}

/** @param {View} view */
export function reportPage(view) {
  const head = () => heading(view.get("date"), { parent: ["reports", "Reports"] });
  return live(view, () => get("reports/{date}", { date: view.get("date") }), content, { head, seconds: 60 });
}
