// The page that asks for a password or an access token, or offers single sign-on.

import { ApiError, get, optional, token } from "../core/api.js";
import { fill, h } from "../core/dom.js";
import { borrowLogin, forget, logIn, session } from "../core/session.js";
import { beginSignOn } from "../core/signon.js";
import { fields } from "../ui/form.js";
import { button, notice } from "../ui/widgets.js";

/** @param {string[]} methods What the listener accepts. @param {string} text @param {() => unknown} done @param {Child} [problem] */
function loginForm(methods, text, done, problem) {
  borrowLogin(done);
  /** @type {Choices} */
  const all = [["password", "User and password"], ["bearer", "Access token"]];
  const options = all.filter(([method]) => methods.includes(method));
  const uses = (/** @type {string} */ method) => (/** @type {Values} */ values) =>
    (values.method || options[0]?.[0]) === method;
  const form = fields([
    { name: "method", label: "Log in with", options, when: () => options.length > 1 },
    { name: "user", label: "User", required: true, when: uses("password") },
    { name: "password", label: "Password", type: "password", required: true, when: uses("password") },
    { name: "bearer", label: "Access token", type: "password", required: true, when: uses("bearer") },
  ]);
  form.element.querySelector("[name=user]")?.setAttribute("autocomplete", "username");
  form.element.querySelector("[name=password]")?.setAttribute("autocomplete", "current-password");
  const outcome = h("div.slot", { role: "alert" }, problem && notice("bad", problem));

  /** @param {Event} event */
  function onsubmit(event) {
    event.preventDefault();
    report(logIn(form.read()).then(done));
  }

  /** @param {Promise<unknown>} attempt */
  async function report(attempt) {
    try {
      await attempt;
    } catch (error) {
      if (!(error instanceof ApiError)) throw error;
      fill(outcome, notice("bad", error.message));
    }
  }

  return h(
    "form.card",
    { onsubmit, oninput: form.read },
    h("img", { src: "console/icon.svg", alt: "", width: 40, height: 40 }),
    h("div", h("h1", "Log in to Apus"), h("p.muted", text)),
    methods.includes("oidc") && button("Single sign-on", () => report(beginSignOn())),
    options.length > 0
      ? [form.element, outcome, h("button.button.primary", { type: "submit" }, "Log in")]
      : methods.includes("oidc")
      ? outcome
      : notice("info", "This listener needs a client certificate. Install one in the browser and reload the page."),
  );
}

/** @param {string[]} methods What the listener accepts. @param {() => unknown} done @param {Child} problem */
export function loginPage(methods, done, problem) {
  document.title = "Log in · Apus";
  const text = `Use ${
    methods.includes("oidc") ? "your company's account, or " : ""
  }the credentials of your Kafka clients.`;
  return h("main.entrance", loginForm(methods, text, done, problem));
}

/** The login that all requests wait for. @type {Promise<void> | null} */
let renewal = null;

/** Covers the page until the same user has logged in again. Another user gets a new page. @param {string[]} methods */
export function logInAgain(methods) {
  if (token.get() === null) forget();
  return renewal ??= new Promise((resolve) => {
    async function done() {
      const renewed = await optional(get("session", {}, { authorization: `Bearer ${token.get()}` }));
      if (renewed?.principal !== session()?.principal) return location.reload();
      cover.remove();
      renewal = null;
      resolve();
    }
    const unless = methods.includes("oidc") ? ", unless you use single sign-on in this tab" : "";
    const text = `Your session has ended. The page and its forms stay as you left them${unless}.`;
    const cover = h(
      "dialog.cover",
      { "aria-label": "Log in" },
      h("div.entrance", loginForm(methods, text, done)),
    );
    // Escape closes any dialog.
    cover.addEventListener("close", () => cover.isConnected && cover.showModal());
    document.body.append(cover);
    cover.showModal();
  });
}
