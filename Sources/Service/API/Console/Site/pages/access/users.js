// The users with SCRAM passwords.

import { get } from "../../core/api.js";
import { may } from "../../core/rights.js";
import { change, deletion } from "../../ui/change.js";
import { empty } from "../../ui/states.js";
import { actionsColumn, column, listTab, minor, pageQuery, wideColumn } from "../../ui/table.js";
import { addButton, badge, iconButton, link, name } from "../../ui/widgets.js";
import { grantAccess, presetCall, presetFields } from "./presets.js";

/** Adds a user, or changes the password of one. @param {string} [user] */
export function setPassword(user) {
  change({
    title: user ? `Change the password of ${name(user)}` : "Add a user",
    text: user ? "The user's logins to the console end." : "If the name exists, its password is replaced.",
    fields: [
      { name: "name", label: "Name", required: true, when: () => !user },
      { name: "password", label: "Password", type: "password", required: true },
      { name: "inherit", label: "Inherit this name's rights", type: "checkbox", when: () => !user },
      ...user ? [] : presetFields(true),
    ],
    submit: user ? "Change password" : "Add user",
    call: (values) => [{
      method: "PUT",
      path: "users",
      query: { name: user ?? values.name },
      body: { password: values.password, inherit: !!values.inherit },
    }, ...values.role ? [presetCall(`User:${values.name}`, values)] : []],
    done: (_, values) => `Set the password of ${user ?? values.name}${values.role ? ", and granted access" : ""}.`,
  });
}

const deleteUser = deletion("user", "users", "Its logins and tokens end.", [
  { name: "remove_rights", label: "ACLs and roles", options: [["false", "Keep"], ["true", "Remove"]] },
]);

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
