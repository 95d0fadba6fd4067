// Delegation tokens.

import { get } from "../../core/api.js";
import { h, patch } from "../../core/dom.js";
import { integer } from "../../core/input.js";
import { session } from "../../core/session.js";
import { change, post } from "../../ui/change.js";
import { copyable, openDialog } from "../../ui/dialog.js";
import { live } from "../../ui/live.js";
import { empty } from "../../ui/states.js";
import {
  actionsColumn,
  column,
  localPage,
  minor,
  pagedTable,
  searchField,
  toolbar,
  wideColumn,
} from "../../ui/table.js";
import { addButton, iconButton, mono, relative } from "../../ui/widgets.js";
import { principal } from "./presets.js";

function createToken() {
  change({
    title: "Create a token",
    text: "A client that logs in with a delegation token has the rights of its owner.",
    fields: [
      { name: "owner", label: "Owner", placeholder: "You", short: true },
      { name: "lifetime", label: "Lifetime", unit: "seconds", placeholder: "The longest", short: true },
    ],
    submit: "Create token",
    call: ({ owner, lifetime }) => ({
      method: "POST",
      path: "tokens",
      // Only the owner and the renewers of a token can renew or expire it.
      body: {
        ...owner && { owner: principal(owner), renewers: [session()?.principal] },
        lifetime_seconds: integer(lifetime),
      },
    }),
    done(/** @type {API.NewToken} */ { id, hmac }) {
      const secrets = [
        h("h3", "User name"),
        copyable(id, "the user name"),
        h("h3", "Password"),
        copyable(hmac, "the password"),
      ];
      openDialog(
        "The new token",
        "form",
        h("div.body", h("p", "Copy the password now. The console does not show it again."), secrets),
      );
      return "Created the token.";
    },
  });
}

/** @param {API.Token} token */
function renewToken({ id }) {
  change({
    title: "Renew the token",
    text: `${id} stays valid for another period, but not beyond its lifetime.`,
    submit: "Renew",
    call: () => post("tokens/renew", { id }),
    done: () => "Renewed the token.",
  });
}

/** @param {API.Token} token */
function expireToken({ id }) {
  change({
    title: "Expire the token",
    text: `Clients cannot log in with ${id} any more.`,
    submit: "Expire",
    destructive: true,
    call: () => post("tokens/expire", { id }),
    done: () => "The token has expired.",
  });
}

/** @type {Column<API.Token>[]} */
const columns = [
  column("Token", ({ id }) => mono(id)),
  wideColumn("Owner", ({ owner }) => owner),
  minor(column("Issued", (token) => relative(token.issued_at))),
  column("Expires", (token) => relative(token.expires_at)),
  minor(column("Lifetime ends", (token) => relative(token.max_expires_at))),
  actionsColumn((token) =>
    [token.owner, token.requester, ...token.renewers].includes(session()?.principal ?? "") && [
      iconButton("undo", "Renew this token", () => renewToken(token)),
      iconButton("trash", "Expire this token", () => expireToken(token)),
    ]
  ),
];

/** @param {View} view */
export function tokensTab(view) {
  const actions = h("div.actions");
  return [
    toolbar(searchField(view, "Filter tokens"), actions),
    live(view, () => get("tokens"), ({ data }) => {
      // The list fails while tokens are off.
      patch(actions, addButton("Create token", createToken));
      const none = empty("No tokens", "A delegation token lets a program act for a user without the user's password.");
      return pagedTable(view, "tokens", localPage(view, data, ({ id, owner }) => `${id} ${owner}`), columns, none);
    }),
  ];
}
