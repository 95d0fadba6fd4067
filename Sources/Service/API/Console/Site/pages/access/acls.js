// The access control lists.

import { get } from "../../core/api.js";
import { words } from "../../core/format.js";
import { may } from "../../core/rights.js";
import { change, post } from "../../ui/change.js";
import { empty } from "../../ui/states.js";
import { actionsColumn, column, listTab, minor, pageQuery, textColumn } from "../../ui/table.js";
import { addButton, badge, button, iconButton, mono, muted, name } from "../../ui/widgets.js";
import { grantAccess, PRINCIPAL, principal } from "./presets.js";

/** @param {string} names @returns {Choices} */
const options = (names) => names.split(" ").map((one) => [one, words(one)]);

export const RESOURCE_TYPES = options("TOPIC GROUP CLUSTER TRANSACTIONAL_ID DELEGATION_TOKEN USER");
export const OPERATIONS = options(
  "READ WRITE CREATE DELETE ALTER DESCRIBE DESCRIBE_CONFIGS ALTER_CONFIGS CLUSTER_ACTION IDEMPOTENT_WRITE " +
    "CREATE_TOKENS DESCRIBE_TOKENS",
);

/** The cluster is the only resource of its type. @param {Values} values */
export const resourceName = (values) => values.resource_type === "CLUSTER" ? "kafka-cluster" : values.resource_name;

/** @param {Values} given Values that the fields begin with. */
export function addAcl(given = {}) {
  const isNamed = (/** @type {Values} */ values) => values.resource_type !== "CLUSTER";
  /** @type {Field[]} */
  const all = [
    PRINCIPAL,
    { name: "permission", label: "Permission", options: options("ALLOW DENY"), short: true },
    { name: "operation", label: "Operation", options: [...OPERATIONS, ["ALL", "All"]], short: true },
    { name: "host", label: "From host", placeholder: "Any", short: true },
    { name: "resource_type", label: "Resource type", options: RESOURCE_TYPES, short: true },
    {
      name: "pattern_type",
      label: "Match",
      options: [["LITERAL", "Whole name"], ["PREFIXED", "Prefix"]],
      short: true,
      when: isNamed,
    },
    {
      name: "resource_name",
      label: "Resource name",
      placeholder: "* for all",
      required: true,
      short: true,
      when: isNamed,
    },
  ];
  change({
    title: "Add an ACL",
    fields: all.map((field) => ({ ...field, value: given[field.name] })),
    submit: "Add ACL",
    call(values) {
      const defaults = { host: values.host || "*", pattern_type: values.pattern_type || "LITERAL" };
      const acl = {
        ...values,
        ...defaults,
        principal: principal(values.principal),
        resource_name: resourceName(values),
      };
      return post("acls", { acls: [acl] });
    },
    done: () => "Added the ACL.",
  });
}

/** @param {API.Acl} acl */
function deleteAcl(acl) {
  const resource = `${words(acl.resource_type).toLowerCase()} ${acl.resource_name}${
    acl.pattern_type === "PREFIXED" ? "…" : ""
  }`;
  change({
    title: "Delete the ACL",
    text: `It ${acl.permission === "ALLOW" ? "allows" : "denies"} ${
      words(acl.operation)
    } on the ${resource} to ${acl.principal}.`,
    submit: "Delete ACL",
    destructive: true,
    call: () => ({ method: "DELETE", path: "acls", query: { ...acl } }),
    done: () => "Deleted the ACL.",
  });
}

/** @type {Column<API.Acl>[]} */
export const aclColumns = [
  textColumn("Principal", (acl) => acl.principal),
  column("Permission", ({ permission }) => badge(words(permission), permission === "ALLOW" ? "good" : "bad")),
  column("Operation", (acl) => words(acl.operation)),
  textColumn("Resource", (acl) => [
    muted(`${words(acl.resource_type)} `),
    mono(name(acl.resource_name)),
    acl.pattern_type === "PREFIXED" && badge("Prefix"),
  ]),
  minor(column("From host", ({ host }) => host === "*" ? muted("Any") : mono(host))),
  actionsColumn((acl) =>
    may.onCluster("ALTER") && iconButton("trash", `Delete this ACL of ${acl.principal}`, () => deleteAcl(acl))
  ),
];

export const aclsOff = () =>
  empty("ACLs are off", "Every client may do everything. Set authorizer.class.name on all nodes to use ACLs.");

/** @param {View} view */
export function aclsTab(view) {
  const none = (/** @type {API.AclPage} */ { enabled }) =>
    enabled
      ? empty("No ACLs", "Without ACLs only super users have access, unless allow.everyone.if.no.acl.found is set.")
      : aclsOff();
  const add = may.onCluster("ALTER") &&
    [button("Add ACL", () => addAcl()), addButton("Grant access", () => grantAccess())];
  return listTab(view, "ACLs", () => get("acls", pageQuery(view, "search")), aclColumns, none, add);
}
