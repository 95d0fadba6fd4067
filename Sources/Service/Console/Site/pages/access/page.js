// Who may connect, what they may do, and how much.

import { may } from "../../core/rights.js";
import { heading, tabs } from "../../ui/widgets.js";
import { aclsTab } from "./acls.js";
import { addressesTab } from "./addresses.js";
import { explainTab } from "./explain.js";
import { quotasTab } from "./quotas.js";
import { tokensTab } from "./tokens.js";
import { usersTab } from "./users.js";

/** @param {View} view */
export function accessPage(view) {
  const needing = (/** @type {Right} */ right, /** @type {Tab[]} */ ...all) => may.onCluster(right) ? all : [];
  return [
    heading("Access"),
    tabs(view, "access", {}, [
      ...needing(
        "DESCRIBE",
        ["users", "Users", usersTab],
        ["acls", "ACLs", aclsTab],
        ["explain", "Why was this denied?", explainTab],
      ),
      ...needing("DESCRIBE_CONFIGS", ["quotas", "Quotas", quotasTab]),
      ["tokens", "Tokens", tokensTab],
      ...needing("DESCRIBE_CONFIGS", ["addresses", "Address lists", addressesTab]),
    ]),
  ];
}
