// The receivers of notifications.

import { ApiError, get } from "../../core/api.js";
import { count } from "../../core/format.js";
import { may } from "../../core/rights.js";
import { change, deletion, post } from "../../ui/change.js";
import { empty } from "../../ui/states.js";
import { actionsColumn, column, listTab, minor, numberColumn, textColumn } from "../../ui/table.js";
import { addButton, badge, iconButton, mono, status } from "../../ui/widgets.js";
import { mayEnd } from "./reach.js";

/** @type {Choices} */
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
    call: ({ name, format, url, secret, isDefault }) =>
      post("alerts/receivers", { name, format, url, secret: secret || undefined, default: isDefault !== "" }),
    done: (_, { name }) => `Added the receiver ${name}.`,
  });
}

/** @param {string} receiver */
function testReceiver(receiver) {
  change({
    title: `Test ${receiver}`,
    text: "This sends it one notification that is marked as a test.",
    submit: "Send",
    call: () => post("alerts/test", { receiver }),
    done(/** @type {{ delivered: boolean, error: string | null }} */ { delivered, error }) {
      if (!delivered) throw new ApiError(502, `It was not delivered: ${error}`);
      return `${receiver} has accepted the notification.`;
    },
  });
}

const deleteReceiver = deletion("receiver", "alerts/receivers", "It gets no further notifications.");

/** An account uses the receivers that have its name, or begin with its name and a dot. @param {string} name */
const mayUse = (name) => mayEnd({ owner: `User:${name}` });

/** @type {Column<API.Receiver>[]} */
const columns = [
  textColumn("Receiver", (one) => [one.name, " ", one.default && badge("Default", "info")]),
  minor(column("Format", ({ format }) => FORMATS.find(([id]) => id === format)?.[1] ?? format)),
  minor(textColumn("Origin", ({ origin }) => mono(origin))),
  textColumn(
    "State",
    ({ last_error }) => last_error ? [status("Failing", "bad"), ` ${last_error}`] : status("No error", "good"),
  ),
  minor(numberColumn("Queued", ({ queued }) => count(queued))),
  actionsColumn(({ name }) => [
    mayUse(name) && iconButton("play", `Test ${name}`, () => testReceiver(name)),
    may.onCluster("ALTER_CONFIGS") && iconButton("trash", `Delete ${name}`, () => deleteReceiver(name)),
  ]),
];

/** @param {View} view */
export function receiversTab(view) {
  const load = () => get("alerts/receivers");
  const add = may.onCluster("ALTER_CONFIGS") && addButton("Add receiver", addReceiver);
  const none = () => empty("No receivers", "Notifications can go to a webhook, Alertmanager, Slack or DingTalk.");
  return listTab(view, "receivers", load, columns, none, add, ({ name }) => name);
}
