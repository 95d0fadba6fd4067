// The login of this tab.

import { ApiError, get, send, token } from "./api.js";
import { base64 } from "./bytes.js";

/** @type {API.Session | null} */
let current = null;

export const session = () => current;

export async function loginMethods() {
  return (await get("login")).methods;
}

/** Continues the login of this tab, or one that needs no secret. Null if the user must log in. @param {string[]} methods */
export async function resume(methods) {
  if (!token.get() && !methods.includes("anonymous") && !methods.includes("certificate")) return null;
  try {
    current = await get("session");
  } catch (error) {
    if (!(error instanceof ApiError) || error.status !== 401) throw error;
    token.clear();
  }
  return current;
}

/** Exchanges a password or an access token for the token of a session. @param {Values} credentials */
export async function logIn({ user, password, bearer }) {
  if (bearer && !/^[\x21-\x7e]+$/.test(bearer.trim())) throw new ApiError(401, "This is not an access token.");
  const authorization = bearer ? `Bearer ${bearer.trim()}` : `Basic ${base64(`${user}:${password}`)}`;
  /** @type {{ token: string }} */
  const answer = await send({ method: "POST", path: "session" }, { authorization });
  token.set(answer.token);
}

/** Forgets the login and all that the page has loaded with it. */
export function forget() {
  token.clear();
  location.reload();
}

export function logOut() {
  send({ method: "DELETE", path: "session" }, { timeoutMs: 3000 }).then(forget, forget);
}
