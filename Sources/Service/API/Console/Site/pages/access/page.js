// Who may connect, what they may do, and how much.

import { may } from "../../core/rights.js";
import { heading, tabs } from "../../ui/widgets.js";
import { aclsTab } from "./acls.js";
import { addressesTab } from "./addresses.js";
import { explainTab } from "./explain.js";
import { quotasTab } from "./quotas.js";
import { rolesTab } from "./roles.js";
import { tokensTab } from "./tokens.js";
import { usersTab } from "./users.js";

const needing = (/** @type {Right} */ right, /** @type {Tab[]} */ ...all) => may.onCluster(right) ? all : [];

/** @returns {Tab[]} */
export const accessTabs = () => [
  ...needing("DESCRIBE", ["users", "Users", usersTab], ["roles", "Roles", rolesTab], ["acls", "ACLs", aclsTab]),
  ...needing("DESCRIBE", ["explain", "Why was this denied?", explainTab]),
  ...needing("DESCRIBE_CONFIGS", ["quotas", "Quotas", quotasTab]),
  ["tokens", "Tokens", tokensTab],
  ...needing("DESCRIBE_CONFIGS", ["addresses", "Address lists", addressesTab]),
];

/** @param {View} view */
export const accessPage = (view) => [heading("Access"), tabs(view, "access", {}, accessTabs())];
