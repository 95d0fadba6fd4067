// What the inspection has found.

import { get } from "../core/api.js";
import { cluster, health, onCluster } from "../core/cluster.js";
import { h, patch } from "../core/dom.js";
import { dateTime, duration, words } from "../core/format.js";
import { may } from "../core/rights.js";
import { live } from "../ui/live.js";
import { allClear, empty } from "../ui/states.js";
import { choice, toolbar } from "../ui/table.js";
import { badge, card, heading, knownFacts, link, muted, noticeSlot, relative, smallButton } from "../ui/widgets.js";
import { ownsRule } from "./alerts/reach.js";
import { addSilence } from "./alerts/silences.js";

/** A longer list would not be read. */
const FINDINGS_SHOWN = 200;

/** @param {API.Finding} one */
function severity({ state, severity, recovering }) {
  if (state !== "firing") return badge("Resolved", "good");
  return recovering ? badge("Recovering", "info") : badge(words(severity), severity === "critical" ? "bad" : "warn");
}

/** @param {API.Finding} one */
function maySilence({ check, rule }) {
  // A cluster that cannot inspect itself cannot store a silence either.
  return check !== "inspection" && (may.onCluster("ALTER_CONFIGS") || (rule !== null && ownsRule(rule)));
}

/** The problems that are seen, but have not lasted long enough to be findings. @param {API.Findings} findings */
export function pendingList({ pending }) {
  return pending.slice(0, FINDINGS_SHOWN).map(({ check, subject, value }) =>
    h("article.finding", h("div", badge("Pending"), h("b", subject), muted(`check ${check}`)), h("p", value))
  );
}

/** What stands in for an empty list. @param {API.Findings} findings */
function noFindings({ inspected_at, inspector }) {
  if (cluster.error || inspector === null) return empty("No findings are known", "The current state is not known.");
  if (!inspected_at) return empty("Not inspected yet", "The first inspection is on its way.");
  const problems = cluster.overview ? health(cluster.overview).problems : [];
  if (problems.length === 0) return allClear("No findings", cluster.overview && "All checks have passed.");
  return empty("No findings yet", `${problems.join(" ")} A problem becomes a finding when it lasts.`);
}

/** @param {API.Finding} one */
export function finding(one) {
  const isOpen = one.state === "firing";
  const about = knownFacts([
    ["Problem", one.value],
    ["Cause", one.cause],
    ["Effects", one.consequences.map((text) => h("div", text))],
    ["Remedy", one.remedy],
  ]);
  return h(
    "article.finding",
    h(
      "div",
      severity(one),
      h("b", one.subject),
      muted(one.rule ? `rule ${one.rule}` : `check ${one.check}`),
      h(
        "span.actions",
        isOpen
          ? h("span", "began ", relative(one.since))
          : `${dateTime(one.since)}, for ${duration(one.duration_seconds)}`,
        isOpen &&
          (one.silenced ? badge("Silenced") : maySilence(one) && smallButton("Silence", () => addSilence(one))),
      ),
    ),
    about,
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
  /** The last answer. @type {API.Findings | null} */
  let shown = null;
  /** @param {API.Findings} findings */
  function list(findings) {
    const pending = pendingList(findings);
    const own = findings.data.filter((one) => !one.foreign);
    return own.length + pending.length > 0 ? [findingList(own), pending] : noFindings(findings);
  }
  /** @param {API.Findings} findings */
  function render(findings) {
    const { inspector, inspected_at, not_inspected } = shown = findings;
    return [
      noticeSlot("info", not_inspected.length > 0 && `These brokers are not inspected: ${not_inspected.join(", ")}.`),
      noticeSlot("warn", inspector === null && "The inspector does not answer, so findings may be missing."),
      card(
        view.get("days") ? "All findings" : "Open findings",
        inspected_at && h("span", "Inspected ", relative(inspected_at)),
        h("div.findings", list(findings)),
      ),
    ];
  }
  const region = live(view, load, render);
  // The banner changes between two requests, and the list must never contradict it.
  onCluster(() => {
    const element = region.querySelector(".findings");
    if (element && shown) patch(element, list(shown));
  }, view.signal);
  return [
    heading("Findings", { text: "The cluster probes and checks itself, and says what is wrong, why, and what to do." }),
    toolbar(
      choice(view, "days", "Period", [["", "Open now"], ["1", "The last day"], ["7", "The last 7 days"], [
        "30",
        "The last 30 days",
      ]]),
      link("Unclean elections", "losses"),
    ),
    region,
  ];
}
