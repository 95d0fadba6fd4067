// Says whether a principal may do something, and which rule decides it.

import { get } from "../../core/api.js";
import { h } from "../../core/dom.js";
import { may } from "../../core/rights.js";
import { fields } from "../../ui/form.js";
import { live } from "../../ui/live.js";
import { empty } from "../../ui/states.js";
import { tableCard } from "../../ui/table.js";
import { button, notice } from "../../ui/widgets.js";
import { aclColumns, addAcl, OPERATIONS, RESOURCE_TYPES, resourceName } from "./acls.js";
import { PRINCIPAL, principal } from "./presets.js";

/** @type {Field[]} */
const QUESTION = [
  { ...PRINCIPAL, short: true },
  { name: "operation", label: "Operation", options: OPERATIONS, short: true },
  { name: "resource_type", label: "Resource type", options: RESOURCE_TYPES, short: true },
  {
    name: "resource_name",
    label: "Resource name",
    required: true,
    short: true,
    when: (values) => values.resource_type !== "CLUSTER",
  },
  { name: "host", label: "From host", placeholder: "Optional", short: true },
  { name: "groups", label: "Member of groups", placeholder: "One a line", type: "lines", rows: 1, short: true },
];

/** @param {API.AccessExplanation} answer @param {Values} question */
function verdict({ allowed, explanation, acl, address_refusal, roles }, question) {
  return [
    notice(allowed ? "good" : "bad", h("strong", allowed ? "Allowed. " : "Denied. "), explanation),
    address_refusal && notice("warn", address_refusal),
    roles?.length > 0 && h("p", `Roles: ${roles.join(", ")}`),
    acl && tableCard("The ACL that decides", null, [acl], aclColumns),
    !allowed && !acl && !address_refusal &&
    may.onCluster("ALTER") && h("div", button("Add an ACL that allows it", () => addAcl(question), { icon: "plus" })),
  ];
}

/** @param {View} view */
export function explainTab(view) {
  const form = fields(QUESTION.map((field) => ({ ...field, value: view.get(field.name) })));
  const asked = () => Object.fromEntries(QUESTION.map(({ name }) => [name, view.get(name)]));
  async function load() {
    const question = asked();
    if (question.principal === "") return null;
    const exact = { principal: principal(question.principal), resource_name: resourceName(question) };
    const groups = question.groups || undefined;
    return await get("acls/explain", { ...question, ...exact, groups, host: question.host || undefined });
  }
  const onsubmit = (/** @type {Event} */ event) => {
    event.preventDefault();
    view.set(form.read());
  };
  const intro = () =>
    h(
      "div.card",
      empty("Ask about one request", "The broker's own authorizer answers, and names the rule that decides."),
    );
  return [
    h(
      "form.card.inline",
      { onsubmit, oninput: form.read },
      form.element,
      h("button.button.primary", { type: "submit" }, "Explain"),
    ),
    live(view, load, (answer) => answer ? verdict(answer, asked()) : intro()),
  ];
}
