// The login of this tab.

import { ApiError, get, optional, send, token, TOKEN_KEY } from "./api.js";
import { base64 } from "./bytes.js";

/** @type {API.Session | null} */
let current = null;

export const session = () => current;

/** The tabs of this console pass their login to each other, so that it is never written to a disk. */
const tabs = new BroadcastChannel(TOKEN_KEY);

/** Called with the token of another tab, while this one has no valid login. @type {((offer: string) => void) | null} */
let takeOffer = null;

tabs.onmessage = (/** @type {MessageEvent<{ kind: "ask" | "offer" | "logout", token: string }>} */ { data }) => {
  if (data.kind === "ask" && current && token.get() && !takeOffer) offerLogin();
  if (data.kind === "offer") takeOffer?.(data.token);
  if (data.kind === "logout" && data.token === token.get()) forget();
};

const offerLogin = () => tabs.postMessage({ kind: "offer", token: token.get() });

/** Calls `done` once another tab has passed on a valid login, unless the user logs in here first. @param {() => unknown} done */
export function borrowLogin(done) {
  /** @param {string} offer */
  async function take(offer) {
    const isValid = await optional(get("session", {}, { authorization: `Bearer ${offer}` }));
    if (!isValid || takeOffer !== take) return;
    takeOffer = null;
    token.set(offer);
    done();
  }
  takeOffer = take;
  tabs.postMessage({ kind: "ask" });
}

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
  adopt(await send({ method: "POST", path: "session" }, { authorization }));
}

/** @param {API.NewSession} answer */
export function adopt(answer) {
  takeOffer = null;
  token.set(answer.token);
  offerLogin();
}

/** Forgets the login and all that the page has loaded with it. */
export function forget() {
  token.clear();
  location.reload();
}

export function logOut() {
  const authorization = `Bearer ${token.get()}`;
  const leave = () => {
    tabs.postMessage({ kind: "logout", token: token.get() });
    forget();
  };
  send({ method: "DELETE", path: "session" }, { authorization, timeoutMs: 3000 }).then(leave, leave);
}
