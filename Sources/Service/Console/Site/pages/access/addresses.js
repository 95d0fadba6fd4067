// The networks from which clients may connect.

import { get } from "../../core/api.js";
import { h } from "../../core/dom.js";
import { MISSING } from "../../core/format.js";
import { list } from "../../core/input.js";
import { may } from "../../core/rights.js";
import { change } from "../../ui/change.js";
import { live } from "../../ui/live.js";
import { empty } from "../../ui/states.js";
import { localPage, pagedTable, searchField, toolbar } from "../../ui/table.js";
import { button, iconButton, mono, muted } from "../../ui/widgets.js";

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
  { title: "Applies to", kind: "text", cell: scope },
  {
    title: "Allow only",
    kind: "text",
    cell: ({ allow }) => allow.length > 0 ? mono(allow.join(", ")) : muted("Any address"),
  },
  { title: "Deny", kind: "text", cell: ({ deny }) => mono(deny.join(", ") || MISSING) },
  {
    title: "Actions",
    kind: "actions",
    cell: (entry) =>
      may.onCluster("ALTER_CONFIGS") && iconButton("edit", `Edit the lists of ${scope(entry)}`, () => setLists(entry)),
  },
];

/** @param {View} view */
export function addressesTab(view) {
  return [
    toolbar(
      searchField(view, "Filter address lists"),
      h(
        "div.actions",
        may.onCluster("ALTER_CONFIGS") && button("Add lists", () => setLists(), { icon: "plus", kind: "primary" }),
      ),
    ),
    live(view, () => get("address-lists"), ({ data }) => {
      const page = localPage(view, data, (entry) => [scope(entry), entry.allow, entry.deny].join(" "));
      return pagedTable(
        view,
        "address lists",
        page,
        columns,
        empty("No address lists", "Clients may connect from any address."),
      );
    }),
  ];
}
