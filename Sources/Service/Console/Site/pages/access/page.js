// Who may connect, what they may do, and how much.

import { heading, tabs } from "../../ui/widgets.js";
import { aclsTab } from "./acls.js";
import { addressesTab } from "./addresses.js";
import { explainTab } from "./explain.js";
import { quotasTab } from "./quotas.js";
import { tokensTab } from "./tokens.js";
import { usersTab } from "./users.js";

/** @param {View} view */
export function accessPage(view) {
  return [
    heading("Access"),
    tabs(view, "access", {}, [
      ["users", "Users", () => usersTab(view)],
      ["acls", "ACLs", () => aclsTab(view)],
      ["explain", "Why was this denied?", () => explainTab(view)],
      ["quotas", "Quotas", () => quotasTab(view)],
      ["tokens", "Tokens", () => tokensTab(view)],
      ["addresses", "Address lists", () => addressesTab(view)],
    ]),
  ];
}
