// The ACLs of a producer and of a consumer, as one choice.

import { change, post } from "../../ui/change.js";

/** @type {Choices} */
const ROLES = [["producer", "Producer"], ["consumer", "Consumer"], ["producer consumer", "Producer and consumer"]];

/** A name alone means a user. @param {string} text */
export const principal = (text) => text.includes(":") && !text.startsWith("sso:") ? text : `User:${text}`;

export const PRINCIPAL = {
  name: "principal",
  label: "Principal",
  placeholder: "User:, Group: or Role:",
  required: true,
};

/** @param {boolean} isOptional Whether the role may be none. @returns {Field[]} */
export function presetFields(isOptional) {
  const hasRole = (/** @type {Values} */ { role }) => role !== "";
  return [
    { name: "role", label: "Rights", half: true, options: isOptional ? [["", "No rights yet"], ...ROLES] : ROLES },
    {
      name: "pattern",
      label: "Match names by",
      half: true,
      options: [["PREFIXED", "Prefix"], ["LITERAL", "Whole name"]],
      when: hasRole,
    },
    { name: "topic", label: "Topics", placeholder: "orders.", required: true, short: true, when: hasRole },
    {
      name: "group",
      label: "Groups",
      placeholder: "As the topics",
      short: true,
      when: ({ role }) => role.includes("consumer"),
    },
    {
      name: "transaction",
      label: "Transactional ids",
      placeholder: "None",
      short: true,
      when: ({ role }) => role.includes("producer"),
    },
  ];
}

/** Adds what `--producer` and `--consumer` of kafka-acls add. @param {string} principal @param {Values} values @returns {Call} */
export function presetCall(principal, { role, pattern, topic, group, transaction }) {
  const [produces, consumes] = [role.includes("producer"), role.includes("consumer")];
  /** @param {string} resource_type @param {string} typed A prefix may end with a star. @param {string[]} operations */
  const allow = (resource_type, typed, ...operations) => {
    const resource_name = pattern === "PREFIXED" ? typed.replace(/(?<=.)\*$/, "") : typed;
    const pattern_type = resource_name === "*" ? "LITERAL" : pattern;
    return operations.map((operation) => ({ principal, operation, resource_type, resource_name, pattern_type }));
  };
  const acls = [
    allow("TOPIC", topic, "DESCRIBE"),
    produces ? allow("TOPIC", topic, "WRITE", "CREATE") : [],
    transaction ? allow("TRANSACTIONAL_ID", transaction, "WRITE", "DESCRIBE") : [],
    consumes ? [...allow("TOPIC", topic, "READ"), ...allow("GROUP", group || topic, "READ")] : [],
  ];
  return post("acls", { acls: acls.flat() });
}

/** @param {string} [who] */
export function grantAccess(who) {
  change({
    title: "Grant access",
    text: "A producer may write and create the topics. A consumer may read them in the groups.",
    fields: [{ ...PRINCIPAL, value: who }, ...presetFields(false)],
    submit: "Grant access",
    call: (values) => presetCall(principal(values.principal), values),
    done: (_, values) => `Granted access to ${principal(values.principal)}.`,
  });
}
