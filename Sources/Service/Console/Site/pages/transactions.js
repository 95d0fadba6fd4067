// Transactional producers, and the open transaction of one.

import { get } from "../core/api.js";
import { h } from "../core/dom.js";
import { dateTime, duration } from "../core/format.js";
import { href } from "../core/router.js";
import { live } from "../ui/live.js";
import { allClear, empty } from "../ui/states.js";
import { choice, localPage, pagedTable, pageQuery, searchField, toolbar } from "../ui/table.js";
import { brokerLink, heading, missingBrokers, mono, name, relative, stats, status, topicLink } from "../ui/widgets.js";

/** @param {string} state */
function transactionState(state) {
  return status(
    state,
    /ongoing/i.test(state) ? "info" : /^prepare/i.test(state) ? "warn" : /commit/i.test(state) ? "good" : "plain",
  );
}

/** @type {Column<API.TransactionSummary>[]} */
const columns = [
  {
    title: "Transactional id",
    kind: "wide",
    cell: ({ transactional_id: id }) => h("a", { href: href("transaction", { id }) }, name(id)),
  },
  { title: "State", cell: ({ state }) => transactionState(state) },
  { title: "Producer id", minor: true, cell: ({ producer_id }) => mono(producer_id) },
  { title: "Coordinator", minor: true, cell: ({ coordinator }) => brokerLink(coordinator) },
];

/** @param {View} view */
export function transactionsPage(view) {
  const age = "longer_than_seconds";
  const none = () =>
    view.get(age)
      ? allClear("No transaction has been open that long")
      : empty("No transactions", "A producer with a transactional.id appears here when it starts.");
  return [
    heading("Transactions"),
    toolbar(
      searchField(view, "Filter transactions"),
      choice(view, age, "Age", [["", "Any age"], ["60", "Open for a minute"], ["900", "Open for 15 minutes"]]),
    ),
    live(view, () => get("transactions", pageQuery(view, "search", age)), (page) => [
      missingBrokers(page.missing_brokers),
      pagedTable(view, "transactions", page, columns, none()),
    ]),
  ];
}

/** @param {View} view */
export function transactionPage(view) {
  const id = view.get("id");
  const producers = (/** @type {API.PartitionName} */ { topic, partition }) =>
    h("a", { href: href("topic", { name: topic, tab: "partitions", producers: partition }) }, "Producers");
  return [
    heading(name(id), { parent: ["transactions", "Transactions"] }),
    live(view, () => get("transaction", { id }), (one) => [
      stats([
        { label: "State", value: transactionState(one.state), note: ["coordinated by ", brokerLink(one.coordinator)] },
        { label: "Began", value: relative(one.started_at), note: one.started_at && dateTime(one.started_at) },
        { label: "Timeout", value: duration(one.timeout_seconds) },
        { label: "Producer id", value: one.producer_id, note: `in epoch ${one.producer_epoch}` },
      ]),
      pagedTable(view, "partitions", localPage(view, one.partitions, ({ topic }) => topic), [
        { title: "Topic", kind: "wide", cell: ({ topic }) => topicLink(topic) },
        { title: "Partition", kind: "number", cell: ({ partition }) => partition },
        { title: "Actions", kind: "actions", cell: producers },
      ], empty("No transaction is open")),
    ]),
  ];
}
