// Requests to the management API of the node that served the page.

import { parse, stringify } from "./json.js";
import { plainly } from "./wording.js";

/** The path below which a proxy serves the node, without a final slash. Empty without a proxy. */
export const PREFIX = location.pathname.replace(/\/[^/]*$/, "");

/** One proxy can serve several clusters, and each has its own login. */
export const TOKEN_KEY = `apus.token${PREFIX}`;

/** Longer than the longest wait of a read of records. */
const TIMEOUT_MS = 40_000;

/** A refusal by the API. The status is 0 if the node did not answer. */
export class ApiError extends Error {
  /** @param {number} status @param {string} message */
  constructor(status, message) {
    super(plainly(message));
    this.status = status;
  }

  /** Whether the same request may succeed later. */
  get isTransient() {
    return this.status === 0 || this.status === 429 || this.status >= 500;
  }
}

/** The token of this tab's login. Cookies would also go to other ports of the host. */
export const token = {
  get: () => sessionStorage.getItem(TOKEN_KEY),
  set: (/** @type {string} */ value) => sessionStorage.setItem(TOKEN_KEY, value),
  clear: () => sessionStorage.removeItem(TOKEN_KEY),
};

let pageReads = new AbortController();

/**
 * Ends the reads of the page that the user leaves. A browser has few connections to a node, and reads that wait for a
 * hanging broker would hold up the next page.
 */
export function leavePage() {
  pageReads.abort();
  pageReads = new AbortController();
  return pageReads.signal;
}

/** A query string with its question mark, or nothing. @param {Query} query */
export function queryString(query) {
  const pairs = Object.entries(query).flatMap(([name, value]) => [value ?? []].flat().map((one) => [name, one]));
  // A lone surrogate has no encoding.
  const encode = (/** @type {unknown} */ value) => encodeURIComponent(String(value).replace(/\p{Cs}/gu, "\ufffd"));
  return pairs.map(([name, value], index) => `${index === 0 ? "?" : "&"}${name}=${encode(value)}`).join("");
}

/** The URL of a call. A path without a leading slash is below `/apus/v1`. @param {Call} call */
export function target({ path, query = {} }) {
  return location.origin + PREFIX + (path.startsWith("/") ? path : `/apus/v1/${path}`) + queryString(query);
}

/** Returns when the user has a session again. @type {(() => Promise<void>) | null} */
let renewLogin = null;

/** Sets what happens when the node does not accept the login any more. @param {() => Promise<void>} renew */
export function onLoginEnded(renew) {
  renewLogin = renew;
}

/**
 * Sends a request and returns the text of the response. If the session has ended, a read waits for the next login.
 * @param {Call} call @param {CallOptions} options @returns {Promise<string>}
 */
export async function sendForText(call, { signal, authorization, timeoutMs = TIMEOUT_MS } = {}) {
  const login = authorization ?? (token.get() && `Bearer ${token.get()}`);
  const body = call.body === undefined ? undefined : stringify(call.body);
  // With X-Requested-With, a 401 does not make the browser ask for a password.
  const headers = new Headers({ "X-Requested-With": "apus-console" });
  if (login) headers.set("Authorization", login);
  if (body) headers.set("Content-Type", "application/json");
  let response, text;
  try {
    const limit = AbortSignal.any([AbortSignal.timeout(timeoutMs), ...(signal ? [signal] : [])]);
    response = await fetch(target(call), { method: call.method, headers, body, signal: limit });
    text = await response.text();
    // A proxy answers in place of a node that does not.
    if ([502, 504].includes(response.status) && !messageOf(text)) throw new Error(text);
  } catch {
    const outcome = call.method === "GET" ? "" : " The change may or may not have been made.";
    throw new ApiError(0, `The node at ${location.host} does not answer.${outcome}`);
  }
  if (response.ok) return text;
  if (response.status === 401 && !authorization && renewLogin) {
    // The answer may be that to a session which has been replaced since.
    if (!login || login === `Bearer ${token.get()}`) await renewLogin();
    if (call.method === "GET") return sendForText(call, { signal, timeoutMs });
    throw new ApiError(401, "The session had ended, so nothing was changed. Send it again.");
  }
  throw new ApiError(response.status, messageOf(text) ?? `The node answered with status ${response.status}.`);
}

/** @param {string} text */
function messageOf(text) {
  try {
    return /** @type {{ message?: string }} */ (parse(text)).message;
  } catch {
    // A proxy in front of the node may answer with anything.
    return undefined;
  }
}

/** Sends a request and returns its JSON. @template T @param {Call} call @param {CallOptions} [options] @returns {Promise<T>} */
export async function send(call, options) {
  return /** @type {T} */ (parse(await sendForText(call, options) || "null"));
}

/**
 * Reads a resource.
 * @template {keyof API.Resources} Path
 * @param {Path} path Each `{name}` in it takes the parameter of that name.
 * @param {Query} parameters @param {CallOptions} options By default, the read ends when the user leaves the page.
 * @returns {Promise<API.Resources[Path]>}
 */
export function get(path, parameters = {}, options = { signal: pageReads.signal }) {
  const query = { ...parameters };
  const filled = path.replace(/\{(\w+)\}/g, (_, name) => {
    delete query[name];
    return segment(String(parameters[name]));
  });
  return send({ method: "GET", path: filled, query }, options);
}

/** Encodes a name for a path. A browser would resolve dots, which leads to another resource. @param {string} name */
export function segment(name) {
  if (/^\.{0,2}$/.test(name)) throw new ApiError(404, `"${name}" is not a valid name.`);
  return queryString({ name }).slice("?name=".length);
}

/** For a part that a page can do without: null if the API refuses it. @template T @param {Promise<T>} request */
export async function optional(request) {
  try {
    return await request;
  } catch (error) {
    if (error instanceof ApiError) return null;
    throw error;
  }
}
