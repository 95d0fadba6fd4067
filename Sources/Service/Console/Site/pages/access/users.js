// The users with SCRAM passwords.

import { get } from "../../core/api.js";
import { h } from "../../core/dom.js";
import { may } from "../../core/rights.js";
import { href } from "../../core/router.js";
import { change } from "../../ui/change.js";
import { live } from "../../ui/live.js";
import { empty } from "../../ui/states.js";
import { pagedTable, pageQuery, searchField, toolbar } from "../../ui/table.js";
import { badge, button, iconButton, name } from "../../ui/widgets.js";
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

/** @param {string} user */
function deleteUser(user) {
  change({
    title: `Delete ${name(user)}`,
    text: "The user cannot log in with a password any more. The user's ACLs and quotas remain.",
    submit: "Delete user",
    destructive: true,
    call: () => ({ method: "DELETE", path: "users", query: { name: user } }),
    done: () => `Deleted ${user}.`,
  });
}

/** @param {View} view */
export function usersTab(view) {
  const none = () =>
    empty("No users", "This list has the users with SCRAM passwords. Certificates and access tokens need no entry.");
  return [
    toolbar(
      searchField(view, "Filter users"),
      h(
        "div.actions",
        may.onCluster("ALTER") && button("Add user", () => setPassword(), { icon: "plus", kind: "primary" }),
      ),
    ),
    live(view, () => get("users", pageQuery(view, "search")), (page) =>
      pagedTable(view, "users", page, [
        {
          title: "User",
          kind: "wide",
          cell: (user) =>
            h("a", { href: href("access", { tab: "acls", search: `User:${user.name}` }) }, name(user.name)),
        },
        {
          title: "Mechanisms",
          minor: true,
          cell: ({ credentials }) => credentials.map(({ mechanism }) => badge(mechanism)),
        },
        {
          title: "Actions",
          kind: "actions",
          cell: (user) =>
            may.onCluster("ALTER") && [
              iconButton("access", `Grant access to ${user.name}`, () => grantAccess(`User:${user.name}`)),
              iconButton("edit", `Change the password of ${user.name}`, () => setPassword(user.name)),
              iconButton("trash", `Delete ${user.name}`, () => deleteUser(user.name)),
            ],
        },
      ], none())),
  ];
}
