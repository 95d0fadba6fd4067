// The controllers' quorum, and the features that it has enabled.

import { get } from "../core/api.js";
import { count, duration, MISSING, plural } from "../core/format.js";
import { integer } from "../core/input.js";
import { may } from "../core/rights.js";
import { change, post } from "../ui/change.js";
import { live } from "../ui/live.js";
import { actionsColumn, column, minor, numberColumn, tableCard, wideColumn } from "../ui/table.js";
import { badge, button, heading, iconButton, mono, stats, status } from "../ui/widgets.js";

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
    call: ({ id }) => post("quorum/voters", { id: integer(id) }),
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
    column("Node", ({ id }) => [`Node ${id} `, id === leader && badge("Leader", "info")]),
    column("State", (member) => isPresent(member) ? status("Responding", "good") : status("Silent", "bad")),
    minor(column("Endpoints", ({ endpoints }) => mono(endpoints.join(", ") || MISSING))),
    minor(numberColumn("Log end offset", (member) => count(member.log_end_offset))),
    numberColumn("Behind by", (member) => count(member.lag)),
    minor(
      numberColumn("Since its last fetch", (member) => duration(member.id === leader ? null : member.silence_seconds)),
    ),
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
    tableCard(
      "Voters",
      dynamic && may.onCluster("ALTER") && button("Add voter", addVoter, { kind: "small", icon: "plus" }),
      voters,
      [
        ...columns,
        may.onCluster("ALTER") && dynamic &&
        actionsColumn(({ id }) => iconButton("trash", `Remove voter ${id}`, () => removeVoter(id))),
      ],
    ),
    observers.length > 0 && tableCard("Observers", null, observers, columns),
  ];
}

/** @param {API.FeatureList} list */
function features({ data }) {
  return tableCard("Features", null, data, [
    wideColumn("Feature", ({ name }) => name),
    numberColumn("Level", ({ level }) => level),
    numberColumn("Supported", (feature) => `${feature.min_level} to ${feature.max_level}`),
  ]);
}

/** @param {View} view */
export function quorumPage(view) {
  return [
    heading("Quorum"),
    live(view, () => get("quorum"), members, { seconds: 1 }),
    live(view, () => get("features"), features, { seconds: 30 }),
  ];
}
