// The controllers' quorum, and the features that it has enabled.

import { get } from "../core/api.js";
import { count, duration, MISSING, plural } from "../core/format.js";
import { integer } from "../core/input.js";
import { may } from "../core/rights.js";
import { change } from "../ui/change.js";
import { live } from "../ui/live.js";
import { table } from "../ui/table.js";
import { badge, button, card, heading, iconButton, mono, stats, status } from "../ui/widgets.js";

/** Followers fetch at least twice in this time. */
const SILENCE_SECONDS = 2;

/** @param {API.QuorumReplica} member */
const isSilent = ({ silence_seconds: silence }) => silence === null || silence > SILENCE_SECONDS;

function addVoter() {
  change({
    title: "Add a voter",
    text: "The controller must be running as an observer, and must have caught up.",
    fields: [{ name: "id", label: "Node id", type: "integer", required: true }],
    submit: "Add voter",
    call: ({ id }) => ({ method: "POST", path: "quorum/voters", body: { id: integer(id) } }),
    done: (_, { id }) => `Node ${id} is a voter.`,
  });
}

/** @param {number} id */
function removeVoter(id) {
  change({
    title: `Remove voter ${id}`,
    text: "A majority of the remaining voters must be running, or the cluster cannot change its metadata.",
    submit: "Remove voter",
    destructive: true,
    confirm: String(id),
    call: () => ({ method: "DELETE", path: `quorum/voters/${id}` }),
    done: () => `Removed voter ${id}.`,
  });
}

/** @param {API.Quorum} quorum */
function members({ leader, epoch, high_watermark, dynamic, voters, observers }) {
  const isPresent = (/** @type {API.QuorumReplica} */ member) => member.id === leader || !isSilent(member);
  const spare = voters.filter(isPresent).length - Math.floor(voters.length / 2) - 1;
  /** @type {Column<API.QuorumReplica>[]} */
  const columns = [
    { title: "Node", cell: ({ id }) => [`Node ${id} `, id === leader && badge("Leader", "info")] },
    { title: "State", cell: (member) => isPresent(member) ? status("Responding", "good") : status("Silent", "bad") },
    { title: "Endpoints", minor: true, cell: ({ endpoints }) => mono(endpoints.join(", ") || MISSING) },
    { title: "Log end offset", kind: "number", minor: true, cell: (member) => count(member.log_end_offset) },
    { title: "Behind by", kind: "number", cell: (member) => count(member.lag) },
    {
      title: "Since its last fetch",
      kind: "number",
      minor: true,
      cell: (member) => duration(member.id === leader ? null : member.silence_seconds),
    },
  ];
  return [
    stats([
      { label: "Leader", value: `Node ${leader}`, note: `in epoch ${epoch}` },
      { label: "Voters", value: voters.length, note: dynamic ? "can be changed at run time" : "fixed by the configs" },
      {
        label: "Can lose",
        value: plural(Math.max(0, spare), "voter"),
        note: "and keep a majority",
        tone: spare < 1 && voters.length > 2 && "warn",
      },
      { label: "High watermark", value: count(high_watermark), note: "of the metadata log" },
    ]),
    card(
      "Voters",
      dynamic && may.onCluster("ALTER") && button("Add voter", addVoter, { kind: "small", icon: "plus" }),
      table("Voters", voters, [
        ...columns,
        may.onCluster("ALTER") && dynamic &&
        {
          title: "Actions",
          kind: "actions",
          cell: ({ id }) => iconButton("trash", `Remove voter ${id}`, () => removeVoter(id)),
        },
      ]),
    ),
    observers.length > 0 && card("Observers", null, table("Observers", observers, columns)),
  ];
}

/** @param {API.FeatureList} list */
function features({ data }) {
  return card(
    "Features",
    null,
    table("Features", data, [
      { title: "Feature", kind: "wide", cell: ({ name }) => name },
      { title: "Level", kind: "number", cell: ({ level }) => level },
      { title: "Supported", kind: "number", cell: (feature) => `${feature.min_level} to ${feature.max_level}` },
    ]),
  );
}

/** @param {View} view */
export function quorumPage(view) {
  return [
    heading("Quorum"),
    live(view, () => get("quorum"), members, { seconds: 1 }),
    live(view, () => get("features"), features, { seconds: 30 }),
  ];
}
