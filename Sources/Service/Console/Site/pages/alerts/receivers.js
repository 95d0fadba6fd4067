// The receivers of notifications.

import { ApiError, get } from "../../core/api.js";
import { h } from "../../core/dom.js";
import { count } from "../../core/format.js";
import { may } from "../../core/rights.js";
import { change } from "../../ui/change.js";
import { live } from "../../ui/live.js";
import { empty } from "../../ui/states.js";
import { localPage, pagedTable, searchField, toolbar } from "../../ui/table.js";
import { badge, button, iconButton, mono, status } from "../../ui/widgets.js";
import { mayEnd } from "./reach.js";

/** @type {[string, string][]} */
const FORMATS = [["webhook", "Webhook"], ["alertmanager", "Alertmanager"], ["slack", "Slack"], [
  "dingtalk",
  "DingTalk",
]];

function addReceiver() {
  change({
    title: "Add a receiver",
    fields: [
      { name: "name", label: "Name", required: true, short: true },
      { name: "format", label: "Format", options: FORMATS, short: true },
      {
        name: "url",
        label: "URL",
        required: true,
        hint: "Its origin must be in apus.alert.allowed.urls. It is not shown again.",
      },
      {
        name: "secret",
        label: "Signing secret",
        type: "password",
        hint: "A webhook needs at least 16 random bytes in base64. For DingTalk it is optional.",
        when: ({ format }) => format === "webhook" || format === "dingtalk",
      },
      { name: "isDefault", label: "Also gets the findings of the cluster", type: "checkbox" },
    ],
    submit: "Add receiver",
    call: ({ name, format, url, secret, isDefault }) => ({
      method: "POST",
      path: "alerts/receivers",
      body: { name, format, url, secret: secret || undefined, default: isDefault !== "" },
    }),
    done: (_, { name }) => `Added the receiver ${name}.`,
  });
}

/** @param {string} receiver */
function testReceiver(receiver) {
  change({
    title: `Test ${receiver}`,
    text: "This sends it one notification that is marked as a test.",
    submit: "Send",
    call: () => ({ method: "POST", path: "alerts/test", body: { receiver } }),
    done(/** @type {{ delivered: boolean, error: string | null }} */ { delivered, error }) {
      if (!delivered) throw new ApiError(502, `It was not delivered: ${error}`);
      return `${receiver} has accepted the notification.`;
    },
  });
}

/** @param {string} name */
function deleteReceiver(name) {
  change({
    title: `Delete ${name}`,
    text: "It gets no further notifications.",
    submit: "Delete receiver",
    destructive: true,
    call: () => ({ method: "DELETE", path: "alerts/receivers", query: { name } }),
    done: () => `Deleted the receiver ${name}.`,
  });
}

/** An account uses the receivers that have its name, or begin with its name and a dot. @param {string} name */
const mayUse = (name) => mayEnd({ owner: `User:${name}` });

/** @type {Column<API.Receiver>[]} */
const columns = [
  { title: "Receiver", kind: "text", cell: (one) => [one.name, " ", one.default && badge("Default", "info")] },
  { title: "Format", minor: true, cell: ({ format }) => FORMATS.find(([id]) => id === format)?.[1] ?? format },
  { title: "Origin", kind: "text", minor: true, cell: ({ origin }) => mono(origin) },
  {
    title: "State",
    kind: "text",
    cell: ({ last_error }) => last_error ? [status("Failing", "bad"), ` ${last_error}`] : status("No error", "good"),
  },
  { title: "Queued", kind: "number", minor: true, cell: ({ queued }) => count(queued) },
  {
    title: "Actions",
    kind: "actions",
    cell: (
      { name },
    ) => [
      mayUse(name) && iconButton("play", `Test ${name}`, () => testReceiver(name)),
      may.onCluster("ALTER_CONFIGS") && iconButton("trash", `Delete ${name}`, () => deleteReceiver(name)),
    ],
  },
];

/** @param {View} view */
export function receiversTab(view) {
  return [
    toolbar(
      searchField(view, "Filter receivers"),
      h(
        "div.actions",
        may.onCluster("ALTER_CONFIGS") && button("Add receiver", addReceiver, { icon: "plus", kind: "primary" }),
      ),
    ),
    live(view, () => get("alerts/receivers"), ({ data }) => {
      const none = empty("No receivers", "Notifications can go to a webhook, Alertmanager, Slack or DingTalk.");
      return pagedTable(view, "receivers", localPage(view, data, ({ name }) => name), columns, none);
    }),
  ];
}
