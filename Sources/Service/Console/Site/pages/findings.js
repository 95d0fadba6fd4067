// What the inspection has found.

import { get } from "../core/api.js";
import { h } from "../core/dom.js";
import { dateTime, duration, words } from "../core/format.js";
import { live } from "../ui/live.js";
import { allClear, empty } from "../ui/states.js";
import { choice, toolbar } from "../ui/table.js";
import { badge, button, card, facts, heading, muted, notice, relative } from "../ui/widgets.js";
import { addSilence } from "./alerts/silences.js";

/** A longer list would not be read. */
const FINDINGS_SHOWN = 200;

/** @param {API.Finding} one */
export function finding(one) {
  const isOpen = one.state === "firing";
  /** @type {[string, Child][]} */
  const lines = [["Problem", one.value], ["Cause", one.cause], [
    "Effects",
    one.consequences.map((text) => h("div", text)),
  ], [
    "Remedy",
    one.remedy,
  ]];
  return h(
    "article.finding",
    h(
      "div",
      isOpen ? badge(words(one.severity), one.severity === "critical" ? "bad" : "warn") : badge("Resolved", "good"),
      h("b", one.subject),
      muted(one.rule ? `rule ${one.rule}` : `check ${one.check}`),
      h(
        "span.actions",
        isOpen
          ? h("span", "began ", relative(one.since))
          : `${dateTime(one.since)}, for ${duration(one.duration_seconds)}`,
        // A cluster that cannot inspect itself cannot store a silence either.
        isOpen && one.check !== "inspection" &&
          (one.silenced ? badge("Silenced") : button("Silence", () => addSilence(one), { kind: "small" })),
      ),
    ),
    facts(lines.filter(([, text]) => [text].flat().some(Boolean))),
  );
}

/** @param {API.Finding[]} all */
export function findingList(all) {
  const more = all.length > FINDINGS_SHOWN && h("footer", `${all.length - FINDINGS_SHOWN} more are not shown.`);
  return [all.slice(0, FINDINGS_SHOWN).map(finding), more];
}

/** @param {View} view */
export function findingsPage(view) {
  const load = () => get("findings", view.get("days") ? { state: "all", days: view.get("days") } : {});
  /** @param {API.Time | null} inspectedAt */
  const none = (inspectedAt) =>
    inspectedAt
      ? allClear("No findings", "All checks have passed.")
      : empty("Not inspected yet", "The first inspection is on its way.");
  return [
    heading("Findings", { text: "The cluster probes and checks itself, and says what is wrong, why, and what to do." }),
    toolbar(
      choice(view, "days", "Period", [["", "Open now"], ["1", "The last day"], ["7", "The last 7 days"], [
        "30",
        "The last 30 days",
      ]]),
    ),
    live(view, load, ({ data, inspector, inspected_at, not_inspected }) => [
      h(
        "div.slot",
        not_inspected.length > 0 && notice("info", `These brokers are not inspected: ${not_inspected.join(", ")}.`),
      ),
      h("div.slot", inspector === null && notice("warn", "The inspector does not answer, so findings may be missing.")),
      card(
        view.get("days") ? "All findings" : "Open findings",
        inspected_at && h("span", "Inspected ", relative(inspected_at)),
        data.length > 0 ? findingList(data) : none(inspected_at),
      ),
    ]),
  ];
}
