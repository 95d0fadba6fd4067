// Transactional producers, and the open transaction of one.

import { get } from "../core/api.js";
import { dateTime, duration } from "../core/format.js";
import { live } from "../ui/live.js";
import { allClear, empty } from "../ui/states.js";
import {
  actionsColumn,
  choice,
  column,
  localPage,
  minor,
  numberColumn,
  pagedTable,
  pageQuery,
  searchField,
  toolbar,
  wideColumn,
} from "../ui/table.js";
import {
  brokerLink,
  heading,
  link,
  missingBrokers,
  mono,
  name,
  relative,
  stats,
  status,
  topicLink,
} from "../ui/widgets.js";

/** @param {string} state */
function transactionState(state) {
  return status(
    state,
    /ongoing/i.test(state) ? "info" : /^prepare/i.test(state) ? "warn" : /commit/i.test(state) ? "good" : "plain",
  );
}

/** @type {Column<API.TransactionSummary>[]} */
const columns = [
  wideColumn("Transactional id", ({ transactional_id: id }) => link(name(id), "transaction", { id })),
  column("State", ({ state }) => transactionState(state)),
  minor(column("Producer id", ({ producer_id }) => mono(producer_id))),
  minor(column("Coordinator", ({ coordinator }) => brokerLink(coordinator))),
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
    link("Producers", "topic", { name: topic, tab: "partitions", producers: partition });
  return [
    heading(name(id), { parent: ["transactions", "Transactions"] }),
    live(view, () => get("transaction", { id }), (one) => [
      stats([
        { label: "State", value: transactionState(one.state), note: ["coordinated by ", brokerLink(one.coordinator)] },
        { label: "Began", value: relative(one.started_at), note: one.started_at && dateTime(one.started_at) },
        { label: "Timeout", value: duration(one.timeout_seconds) },
        { label: "Producer id", value: one.producer_id, note: `in epoch ${one.producer_epoch}` },
      ]),
      pagedTable(view, "partitions", localPage(view, one.partitions), [
        wideColumn("Topic", ({ topic }) => topicLink(topic)),
        numberColumn("Partition", ({ partition }) => partition),
        actionsColumn(producers),
      ], empty("No transaction is open")),
    ]),
  ];
}
