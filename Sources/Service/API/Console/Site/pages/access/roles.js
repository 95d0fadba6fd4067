// Roles: their members, and the ready-made sets of ACLs.

import { get } from "../../core/api.js";
import { plural } from "../../core/format.js";
import { may } from "../../core/rights.js";
import { change, deletion } from "../../ui/change.js";
import { empty } from "../../ui/states.js";
import { actionsColumn, column, listTab, pageQuery, textColumn } from "../../ui/table.js";
import { addButton, button, iconButton, link } from "../../ui/widgets.js";
import { aclsOff } from "./acls.js";
import { grantAccess, principal } from "./presets.js";

/** @type {Values} */
const PRESETS = {
  viewer: "A viewer sees the cluster and its configs, but no records, and changes nothing.",
  developer: "A developer does everything with the topics, groups, transactions and schemas of a prefix.",
  operator: "An operator does everything, also with records, users and ACLs.",
};

/** @param {string} [preset] @param {API.Role} [role] */
function editRole(preset, role) {
  const old = role?.members ?? [];
  change({
    title: role ? `Members of ${role.name}` : "Add a role",
    text: !role && [preset && PRESETS[preset], " If the name exists, this adds to that role."],
    fields: [
      // Developers of different prefixes must not end up in one role.
      { name: "name", label: "Name", value: preset === "developer" ? "" : preset, required: true, when: () => !role },
      { name: "prefix", label: "Prefix", placeholder: "shop.", required: true, when: () => preset === "developer" },
      {
        name: "members",
        label: "Members, one on each line",
        type: "lines",
        value: old.join("\n"),
        placeholder: "User:alice\nGroup:ops",
        required: !role && !preset,
      },
    ],
    submit: "Save role",
    call({ name, prefix, members }) {
      const all = members.split("\n").filter((one) => one.trim()).map((one) =>
        old.includes(one) ? one : principal(one.trim())
      );
      const add = all.filter((one) => !old.includes(one));
      const remove = old.filter((one) => !all.includes(one));
      const body = { add, remove, preset, prefix: prefix || undefined };
      return { method: "PATCH", path: "roles", query: { name: role?.name ?? name }, body };
    },
    done: () => "Saved the role.",
  });
}

const deleteRole = deletion("role", "roles", "This removes its members and all its ACLs, also those that deny.");

/** @type {Column<API.Role>[]} */
const columns = [
  textColumn("Role", ({ name }) => link(name, "access", { tab: "acls", search: `Role:${name}` })),
  textColumn("Members", ({ members }) => members.join(", ")),
  column("Rights", ({ acls }) => plural(acls.length, "ACL")),
  actionsColumn((role) =>
    may.onCluster("ALTER") && [
      iconButton("access", `Grant access to ${role.name}`, () => grantAccess(`Role:${role.name}`)),
      iconButton("edit", `Change the members of ${role.name}`, () => editRole(undefined, role)),
      iconButton("trash", `Delete ${role.name}`, () => deleteRole(role.name)),
    ]
  ),
];

/** @param {View} view */
export function rolesTab(view) {
  const add = may.onCluster("ALTER") && [
    Object.keys(PRESETS).map((preset) => button(`Add ${preset}`, () => editRole(preset))),
    addButton("Add role", () => editRole()),
  ];
  const none = (/** @type {API.RolePage} */ { enabled }) =>
    enabled ? empty("No roles", "A role gives the same rights to several users and groups.") : aclsOff();
  return listTab(view, "roles", () => get("roles", pageQuery(view, "search")), columns, none, add);
}
