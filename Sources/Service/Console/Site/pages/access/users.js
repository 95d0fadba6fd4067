// The users with SCRAM passwords.

import { get } from "../../core/api.js";
import { may } from "../../core/rights.js";
import { change, deletion } from "../../ui/change.js";
import { empty } from "../../ui/states.js";
import { actionsColumn, column, listTab, minor, pageQuery, wideColumn } from "../../ui/table.js";
import { addButton, badge, iconButton, link, name } from "../../ui/widgets.js";
import { grantAccess, presetCall, presetFields } from "./presets.js";

const MECHANISMS = ["SCRAM-SHA-256", "SCRAM-SHA-512"];

/** Adds a user, or changes the password of one. @param {string} [user] */
export function setPassword(user) {
  change({
    title: user === undefined ? "Add a user" : `Change the password of ${name(user)}`,
    text: user === undefined
      ? "If the name exists, its password is replaced."
      : "The user's logins to the console end.",
    fields: [
      { name: "name", label: "Name", required: true, when: () => user === undefined },
      { name: "password", label: "Password", type: "password", required: true },
      ...user === undefined ? presetFields(true) : [],
    ],
    submit: user === undefined ? "Add user" : "Change password",
    // Both mechanisms, so that no old password stays valid for one of them.
    call: (values) => [{
      method: "PUT",
      path: "users",
      query: { name: user ?? values.name },
      body: { password: values.password, mechanisms: MECHANISMS },
    }, ...values.role ? [presetCall(`User:${values.name}`, values)] : []],
    done: (_, values) => `Set the password of ${user ?? values.name}${values.role ? ", and granted access" : ""}.`,
  });
}

const deleteUser = deletion("user", "users", "The password stops working. The user's ACLs, roles and quotas remain.");

/** @type {Column<API.User>[]} */
const columns = [
  wideColumn("User", (user) => link(name(user.name), "access", { tab: "acls", search: `User:${user.name}` })),
  minor(column("Mechanisms", ({ credentials }) => credentials.map(({ mechanism }) => badge(mechanism)))),
  actionsColumn((user) =>
    may.onCluster("ALTER") && [
      iconButton("access", `Grant access to ${user.name}`, () => grantAccess(`User:${user.name}`)),
      iconButton("edit", `Change the password of ${user.name}`, () => setPassword(user.name)),
      iconButton("trash", `Delete ${user.name}`, () => deleteUser(user.name)),
    ]
  ),
];

/** @param {View} view */
export function usersTab(view) {
  const load = () => get("users", pageQuery(view, "search"));
  const add = may.onCluster("ALTER") && addButton("Add user", () => setPassword());
  const none = () =>
    empty("No users", "This list has the users with SCRAM passwords. Certificates and access tokens need no entry.");
  return listTab(view, "users", load, columns, none, add);
}
