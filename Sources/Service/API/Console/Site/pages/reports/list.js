// The availability of a month, and the list of daily reports.

import { get } from "../../core/api.js";
import { h } from "../../core/dom.js";
import { count, duration, percent } from "../../core/format.js";
import { href } from "../../core/router.js";
import { live } from "../../ui/live.js";
import { empty } from "../../ui/states.js";
import { localPage, numberColumn, pagedTable, table, wideColumn } from "../../ui/table.js";
import { badge, card, heading, iconButton, link, stats } from "../../ui/widgets.js";

/** @param {number | null} measured @param {API.AvailabilityTarget | null} target @returns {Tone | false} */
export function availabilityTone(measured, target) {
  if (measured === null) return false;
  return measured === 100 ? "good" : target && measured < target.percent ? "bad" : "warn";
}

/** The last day of the month that is `step` months from `month`. @param {string} month Such as 2026-12. @param {number} step */
function lastDay(month, step) {
  const [year, number] = month.split("-").map(Number);
  return new Date(Date.UTC(year, number + step, 0));
}

/** @param {View} view @param {API.MonthAvailability} availability */
function month(view, { month, time_zone, target, total, today, allowed_downtime_seconds: allowed, days, zones }) {
  const turn = (/** @type {number} */ step) => () =>
    view.set({ month: lastDay(month, step).toISOString().slice(0, 7) });
  const bars = Array.from({ length: lastDay(month, 0).getUTCDate() }, (_, index) => {
    const date = `${month}-${String(index + 1).padStart(2, "0")}`;
    const measured = days.find((day) => day.date === date)?.percent ?? null;
    if (measured === null) return h("span", { title: `${date}: not measured` });
    const title = `${date}: ${percent(measured)}`;
    return h("a", {
      href: href("report", { date }),
      class: availabilityTone(measured, target),
      title,
      "aria-label": title,
    });
  });
  return [
    stats([
      {
        label: "Availability",
        value: percent(total.percent),
        note: `in ${month}`,
        tone: availabilityTone(total.percent, target),
      },
      today !== null && { label: "Today", value: percent(today.percent), note: `in ${time_zone}` },
      { label: "Downtime", value: duration(total.downtime_seconds), note: `in ${month}` },
      {
        label: "Target",
        value: percent(target?.percent),
        note: target ? `of the ${target.edition} edition` : "no edition is set",
      },
      allowed !== null &&
      {
        label: allowed < 0 ? "Target missed by" : "Downtime left",
        value: duration(Math.abs(allowed)),
        tone: allowed < 0 && "bad",
      },
    ]),
    card(
      `Days of ${month}`,
      [iconButton("left", "Previous month", turn(-1)), iconButton("right", "Next month", turn(1), today !== null)],
      h("div.body", h("div.days", bars)),
    ),
    zones.length > 1 && h(
      "div.card",
      table("Zones", zones, [
        wideColumn("Probed from", ({ zone }) => zone || "Without a zone"),
        numberColumn("Availability", (zone) => percent(zone.percent)),
        numberColumn("Downtime", (zone) => duration(zone.downtime_seconds)),
      ]),
    ),
  ];
}

/** @param {View} view */
export function reportsPage(view) {
  return [
    heading("Reports", {
      text:
        "Probes write, read and commit through every broker. Availability is the share of their rounds that succeed.",
    }),
    live(view, () => get("availability", { month: view.get("month") || undefined }), (answer) => month(view, answer), {
      seconds: 30,
    }),
    live(
      view,
      () => get("reports"),
      ({ data }) =>
        pagedTable(view, "reports", localPage(view, data), [
          wideColumn(
            "Daily report",
            ({ date, complete }) => [link(date, "report", { date }), !complete && badge("So far")],
          ),
          numberColumn("Availability", (report) => percent(report.availability_percent)),
          numberColumn("Findings", (report) => count(report.findings)),
        ], empty("No reports yet")),
      { seconds: 60 },
    ),
  ];
}
