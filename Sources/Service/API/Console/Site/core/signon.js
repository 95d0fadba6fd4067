// Single sign-on by authorization code with PKCE (RFC 7636). The broker redeems the code.

import { ApiError, get, send, TOKEN_KEY } from "./api.js";
import { adopt } from "./session.js";

const ATTEMPT_KEY = `attempt.${TOKEN_KEY}`;
const HERE = location.origin + location.pathname;
const WITHOUT_LOGIN = { authorization: "" };

/** @param {Uint8Array} bytes */
const base64url = (bytes) =>
  btoa(String.fromCharCode(...bytes)).replaceAll("+", "-").replaceAll("/", "_").replaceAll("=", "");

const random = () => base64url(crypto.getRandomValues(new Uint8Array(32)));

/** Leaves for the provider's page. */
export async function beginSignOn() {
  const { issuer, authorization_url, redirect_urls } = await get("login/oidc", {}, WITHOUT_LOGIN);
  const redirect_url = redirect_urls.find((url) => URL.canParse(url) && new URL(url).href === HERE);
  if (!redirect_url) {
    throw new ApiError(400, `Sign on at ${redirect_urls[0]}, or add ${HERE} to apus.oidc.redirect.urls.`);
  }
  if (!isSecureContext) throw new ApiError(400, "Single sign-on needs the console on HTTPS.");
  const proof = { verifier: random(), nonce: random(), redirect_url };
  const state = random();
  const digest = await crypto.subtle.digest("SHA-256", new TextEncoder().encode(proof.verifier));
  const code_challenge = base64url(new Uint8Array(digest));
  sessionStorage.setItem(ATTEMPT_KEY, JSON.stringify({ state, issuer, proof, view: location.hash }));
  const query = new URLSearchParams({ state, code_challenge, nonce: proof.nonce, redirect_uri: redirect_url });
  location.assign(`${authorization_url}&${query}`);
}

/** Logs in if the provider has sent the user here. Returns the cause of a failure. */
export async function finishSignOn() {
  const { code, state, iss, error, error_description } = Object.fromEntries(new URLSearchParams(location.search));
  if (!code && !error) return null;
  const attempt = JSON.parse(sessionStorage.getItem(ATTEMPT_KEY) ?? "null");
  sessionStorage.removeItem(ATTEMPT_KEY);
  history.replaceState(null, "", HERE + (attempt?.view ?? ""));
  // Any site can link here, so neither a code nor an error counts without the state.
  if (!attempt || state !== attempt.state) return "This sign-on did not begin in this tab. Start it again.";
  if (iss !== undefined && iss !== attempt.issuer) return "Another provider has answered. Check apus.oidc.issuer.";
  if (error) return `The provider refused the sign-on: ${error_description || error}`;
  try {
    adopt(await send({ method: "POST", path: "login/oidc", body: { code, ...attempt.proof } }, WITHOUT_LOGIN));
    return null;
  } catch (error) {
    if (!(error instanceof ApiError)) throw error;
    return error.message;
  }
}
