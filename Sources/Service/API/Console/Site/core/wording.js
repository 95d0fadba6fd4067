// The API's messages without the names of Kafka's codes.

import { words } from "./format.js";

/** Codes whose words alone would say too little. @type {Record<string, string | undefined>} */
const MEANINGS = {
  UNKNOWN_TOPIC_OR_PARTITION: "the topic or the partition does not exist",
  NON_EMPTY_GROUP: "the group still has members",
  UNKNOWN_MEMBER_ID: "the group still has members",
  GROUP_SUBSCRIBED_TO_TOPIC: "a member of the group still reads the topic",
  NOT_LEADER_OR_FOLLOWER: "the partition has another leader now",
  SECURITY_DISABLED: "ACLs are off",
};

/** @param {string} code */
function meaning(code) {
  return code.endsWith("_AUTHORIZATION_FAILED") ? "access is denied" : MEANINGS[code] ?? words(code).toLowerCase();
}

/** @param {string} message Such as "deleting topic 'a': TOPIC_AUTHORIZATION_FAILED". */
export function plainly(message) {
  return message
    .replace(/ \([A-Z]+(?:_[A-Z]+)+\)/g, "")
    .replace(/Authorization failed\.?/, "access is denied")
    .replace(/\.;/g, ";")
    .replace(/(?<=^|: )[A-Z]+(?:_[A-Z]+)+(?=$|;)/g, meaning)
    .replace(
      /needs ([A-Z_]+) on ([A-Z_]+)/,
      (_, right, type) => `needs the right "${words(right)}" on the ${words(type).toLowerCase()}`,
    )
    .replace("the cluster 'kafka-cluster'", "the cluster");
}
