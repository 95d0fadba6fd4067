// What the ACLs allow the user, so that pages offer only that. The API still decides each request.

import { get, optional } from "./api.js";

/** The rights on one resource, or without a name on any of the type. All, if the node does not tell. @param {string} type @param {string} [name] @returns {Promise<Rights>} */
export async function rightsOn(type, name) {
  const answer = await optional(get("rights", { resource_type: type, resource_name: name }, {}));
  return (right) => answer?.operations.includes(right) ?? true;
}

/** @type {Rights} */
const everything = () => true;

/** The rights as they were at the last call of `loadRights`. */
export const may = { onCluster: everything, onSomeTopic: everything, onSomeGroup: everything };

export async function loadRights() {
  const types = ["CLUSTER", "TOPIC", "GROUP"];
  [may.onCluster, may.onSomeTopic, may.onSomeGroup] = await Promise.all(types.map((type) => rightsOn(type)));
}

export const mayCreateTopics = () => may.onCluster("CREATE") || may.onSomeTopic("CREATE");
