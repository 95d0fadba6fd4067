// The networks from which clients may connect.

import { get } from "../../core/api.js";
import { MISSING } from "../../core/format.js";
import { list } from "../../core/input.js";
import { may } from "../../core/rights.js";
import { change } from "../../ui/change.js";
import { empty } from "../../ui/states.js";
import { actionsColumn, listTab, textColumn } from "../../ui/table.js";
import { addButton, iconButton, mono, muted } from "../../ui/widgets.js";

/** @param {API.AddressList} entry */
const scope = ({ account, listener }) =>
  account !== null ? `Account ${account}` : listener !== null ? `Listener ${listener}` : "All clients";

/** @param {API.AddressList} [entry] */
function setLists(entry) {
  change({
    title: entry ? scope(entry) : "Add address lists",
    text: "The lists apply to the console too, so keep your own address allowed. Two empty lists remove the entry.",
    fields: [
      {
        name: "scope",
        label: "Applies to",
        options: [["account", "An account"], ["listener", "A listener"], ["", "All clients"]],
        value: "account",
        short: true,
        when: () => !entry,
      },
      { name: "name", label: "Name", required: true, short: true, when: (values) => !entry && values.scope !== "" },
      { name: "allow", label: "Allow only", type: "lines", placeholder: "10.0.0.0/8", value: entry?.allow.join("\n") },
      { name: "deny", label: "Deny", type: "lines", value: entry?.deny.join("\n") },
    ],
    submit: "Save",
    destructive: true,
    call: ({ scope, name, allow, deny }) => ({
      method: "PUT",
      path: "address-lists",
      query: entry ? { account: entry.account, listener: entry.listener } : scope ? { [scope]: name } : {},
      body: { allow: list(allow), deny: list(deny) },
    }),
    done: () => "Saved the address lists.",
  });
}

/** @type {Column<API.AddressList>[]} */
const columns = [
  textColumn("Applies to", scope),
  textColumn("Allow only", ({ allow }) => allow.length > 0 ? mono(allow.join(", ")) : muted("Any address")),
  textColumn("Deny", ({ deny }) => mono(deny.join(", ") || MISSING)),
  actionsColumn((entry) =>
    may.onCluster("ALTER_CONFIGS") && iconButton("edit", `Edit the lists of ${scope(entry)}`, () => setLists(entry))
  ),
];

/** @param {View} view */
export function addressesTab(view) {
  const load = () => get("address-lists");
  const add = may.onCluster("ALTER_CONFIGS") && addButton("Add lists", () => setLists());
  const none = () => empty("No address lists", "Clients may connect from any address.");
  return listTab(
    view,
    "address lists",
    load,
    columns,
    none,
    add,
    (entry) => [scope(entry), entry.allow, entry.deny].join(" "),
  );
}
