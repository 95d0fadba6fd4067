// The list of groups, of the cluster or of one topic.

import { get } from "../../core/api.js";
import { h } from "../../core/dom.js";
import { count, MISSING, plural, words } from "../../core/format.js";
import { live } from "../../ui/live.js";
import { empty } from "../../ui/states.js";
import {
  column,
  minor,
  numberColumn,
  pagedTable,
  pageQuery,
  searchField,
  toolbar,
  wideColumn,
} from "../../ui/table.js";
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
        wideColumn(
          "Group",
          (
            { id, rebalances },
          ) => [groupLink(id), rebalances >= REBALANCES_NOTABLE && badge(plural(rebalances, "rebalance"), "warn")],
          { sort: "id" },
        ),
        column("State", ({ state }) => groupState(state), { sort: "state" }),
        minor(column("Protocol", ({ type }) => muted(words(type)))),
        !topic && minor(column("Topics", topics)),
        minor(numberColumn("Members", ({ members }) => count(members), { sort: "members" })),
        ...lagColumns(page.data),
      ], none()),
    ]),
  ];
}

/** @param {View} view */
export const groupsPage = (view) => [heading("Groups"), groupList(view)];
