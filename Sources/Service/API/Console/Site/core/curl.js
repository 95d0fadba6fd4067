// The command that does in a shell what the console does.

import { target } from "./api.js";
import { stringify } from "./json.js";
import { session } from "./session.js";

/** @param {string} word */
const quoted = (word) => `'${word.replaceAll("'", "'\\''")}'`;

/** The options that log in as the current user. They contain no secret. */
function login() {
  const current = session();
  if (current?.method === "password") return [`-u ${quoted(current.principal.replace(/^User:/, ""))}`];
  if (current?.method === "bearer" || current?.method === "oidc") return ['-H "Authorization: Bearer $TOKEN"'];
  return current?.method === "certificate" ? ["--cert client.pem"] : [];
}

/** @param {Call} call */
export function curl(call) {
  const method = call.method === "GET" ? "" : `-X ${call.method} `;
  const body = call.body === undefined
    ? []
    : ["-H 'Content-Type: application/json'", `-d ${quoted(stringify(call.body))}`];
  return [`curl ${method}${quoted(target(call))}`, ...login(), ...body].join(" \\\n  ");
}
