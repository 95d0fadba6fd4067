// Whether a rule has a group to watch and a receiver to tell, and who may change it.

import { get, optional } from "../../core/api.js";
import { may } from "../../core/rights.js";
import { session } from "../../core/session.js";

/** The most that the API lists at once. */
const GROUPS_MAX = 1000;

/** @param {RuleScope} rule @param {string} id */
export const covers = ({ group, group_prefix }, id) =>
  group_prefix === null ? id === group : id.startsWith(group_prefix);

/** @param {API.GroupSummaryPage | null} page */
const isComplete = (page) => page !== null && page.total === page.data.length && page.missing_brokers.length === 0;

/** Returns a function that says why a rule watches nothing, or null if it may watch something. @param {RuleScope[]} rules */
export async function idleReasons(rules) {
  const list = (/** @type {string} */ search) => optional(get("groups", { search, limit: GROUPS_MAX }));
  const all = rules.length > 0 ? await list("") : null;
  /** @type {Map<RuleScope, string>} */
  const reasons = new Map();
  for (const rule of rules) {
    if (rule.group === null && rule.group_prefix === null) continue;
    const page = all && all.total > GROUPS_MAX ? await list((rule.group ?? rule.group_prefix ?? "").slice(0, 60)) : all;
    if (!page || !isComplete(page)) continue;
    const groups = page.data.filter(({ id }) => covers(rule, id));
    const mayRead = (/** @type {API.GroupSummary} */ { topics, topic_count }) =>
      rule.topic === null ? topic_count > 0 : topics.includes(rule.topic) || topic_count > topics.length;
    if (groups.length === 0) reasons.set(rule, `No group has this ${rule.group === null ? "prefix" : "name"}.`);
    else if (!groups.some(mayRead)) {
      reasons.set(rule, `No such group has offsets${rule.topic ? ` in ${rule.topic}` : ""}.`);
    }
  }
  return (/** @type {RuleScope} */ rule) => reasons.get(rule) ?? null;
}

/** Returns a function that says why a rule tells no one, or null if it may tell somebody. */
export async function muteReasons() {
  // Other users see only their own receivers.
  const known = may.onCluster("DESCRIBE") ? (await optional(get("alerts/receivers")))?.data : undefined;
  return (/** @type {Pick<API.AlertRule, "receivers" | "default_receivers">} */ { receivers, default_receivers }) => {
    if (receivers.length > 0) {
      return known?.every(({ name }) => !receivers.includes(name)) ? "Its receivers do not exist." : null;
    }
    if (!default_receivers) return "It has no receiver.";
    return known?.every((receiver) => !receiver.default) ? "There is no default receiver." : null;
  };
}

/** Whether the user may end a rule or a silence: its owner, the account above that, or an operator. @param {{ owner: string }} thing */
export const mayEnd = ({ owner }) =>
  may.onCluster("ALTER_CONFIGS") || `${owner}.`.startsWith(`${session()?.principal}.`);

/** The rules at the last call of `loadRules`. An alert names its rule, but not the owner. @type {API.AlertRule[]} */
let rules = [];

export async function loadRules() {
  return rules = (await get("alerts/rules")).data;
}

/** @param {string} name */
export const ownsRule = (name) => rules.some((rule) => rule.name === name && mayEnd(rule));
