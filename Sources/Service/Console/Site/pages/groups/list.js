// The list of groups, of the cluster or of one topic.

import { get } from "../../core/api.js";
import { h } from "../../core/dom.js";
import { count, MISSING, plural, words } from "../../core/format.js";
import { live } from "../../ui/live.js";
import { empty } from "../../ui/states.js";
import { pagedTable, pageQuery, searchField, toolbar } from "../../ui/table.js";
import { badge, groupLink, heading, missingBrokers, muted, status, topicLink } from "../../ui/widgets.js";
import { lagColumns } from "./lag.js";

/** So many rebalances in ten minutes deserve a look. */
const REBALANCES_NOTABLE = 5;

/** @param {string} state */
export function groupState(state) {
  return status(state, /^stable$/i.test(state) ? "good" : /^(empty|dead)$/i.test(state) ? "plain" : "warn");
}

/** @param {API.GroupSummary} group */
function topics({ topics: [first], topic_count }) {
  if (first === undefined) return MISSING;
  return [h("span.clipped", topicLink(first)), topic_count > 1 && muted(` +${topic_count - 1}`)];
}

/** @param {View} view @param {string} [topic] */
export function groupList(view, topic) {
  const load = () => get("groups", { topic, ...pageQuery(view, "search", "sort", "order") });
  const none = () =>
    empty(
      topic ? "No group reads this topic" : "No groups yet",
      "A group appears when a consumer joins it or commits an offset.",
    );
  return [
    toolbar(searchField(view, "Filter groups")),
    live(view, load, (page) => [
      missingBrokers(page.missing_brokers),
      pagedTable(view, "groups", page, [
        {
          title: "Group",
          kind: "wide",
          sort: "id",
          cell: (
            { id, rebalances },
          ) => [groupLink(id), rebalances >= REBALANCES_NOTABLE && badge(plural(rebalances, "rebalance"), "warn")],
        },
        { title: "State", sort: "state", cell: ({ state }) => groupState(state) },
        { title: "Protocol", minor: true, cell: ({ type }) => muted(words(type)) },
        !topic && { title: "Topics", minor: true, cell: topics },
        { title: "Members", kind: "number", sort: "members", minor: true, cell: ({ members }) => count(members) },
        ...lagColumns(page.data),
      ], none()),
    ]),
  ];
}

/** @param {View} view */
export const groupsPage = (view) => [heading("Groups"), groupList(view)];
