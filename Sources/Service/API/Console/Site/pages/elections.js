// What unclean elections have lost.

import { get } from "../core/api.js";
import { h } from "../core/dom.js";
import { count, dateTime } from "../core/format.js";
import { live } from "../ui/live.js";
import { allClear } from "../ui/states.js";
import { badge, card, groupLink, heading, knownFacts, muted, topicLink } from "../ui/widgets.js";

/** A longer list would not be read. */
const REPORTS_SHOWN = 200;

const triggers = {
  config: "unclean.leader.election.enable",
  request: "a request",
  last_leader: "the return of the last leader",
};

/** @param {API.OffsetSpan} span */
function offsets({ first_offset, end_offset }) {
  if (first_offset === null) return "unknown offsets";
  const last = end_offset === null ? "on" : `to ${count(String(BigInt(end_offset) - 1n))}`;
  return `offsets from ${count(first_offset)} ${last}`;
}

/** @param {API.LossReplica} one */
function replica({ answered, returned, last_epoch, end_offset, high_watermark, set_aside }) {
  return [
    !answered && "no answer",
    !answered && returned && "has returned",
    end_offset !== null && `epoch ${last_epoch}, end ${count(end_offset)}, high watermark ${count(high_watermark)}`,
    set_aside && `has set aside ${offsets(set_aside)}`,
  ].filter(Boolean).join("; ");
}

/** @param {API.LossReport} one */
function report(one) {
  const about = knownFacts([
    [
      "Leader",
      one.leader < 0 ? "None at the recovery of the quorum" : `Broker ${one.leader}, after ${triggers[one.trigger]}`,
    ],
    ["Certainly lost", one.certainly_lost && offsets(one.certainly_lost)],
    ["Possibly lost", one.possibly_lost && offsets(one.possibly_lost)],
    ["Record times", one.first_record_at && `${dateTime(one.first_record_at)} to ${dateTime(one.last_record_at)}`],
    ["Replicas", one.replicas.map((each) => h("div", `Broker ${each.broker}: ${replica(each)}`))],
    ["Waits for", one.waiting_for.map((id) => `Broker ${id}`).join(", ")],
    ["Cut producers", one.cut_producers.join(", ")],
    ["Groups beyond", [
      ...one.groups.map(({ group, offset }) => h("div", groupLink(group), ` at ${count(offset)}`)),
      !one.groups_complete && muted("Some may be missing."),
    ]],
  ]);
  const verdict = one.loss === "certain"
    ? badge("Records lost", "bad")
    : one.loss === "possible"
    ? badge("Loss possible", "warn")
    : badge("No loss found", "good");
  return h(
    "article.finding",
    h("div", verdict, topicLink(one.topic), muted(`partition ${one.partition}`), h("span.actions", dateTime(one.time))),
    about,
  );
}

/** @param {View} view */
export function lossesPage(view) {
  return [
    heading("Unclean elections", { parent: ["findings", "Findings"] }),
    live(view, () => get("losses"), ({ data }) =>
      card(
        "Loss reports",
        data.length > REPORTS_SHOWN && `The newest ${REPORTS_SHOWN} of ${count(data.length)}`,
        h("div.findings", data.length > 0 ? data.slice(0, REPORTS_SHOWN).map(report) : allClear("No reports")),
      )),
  ];
}
