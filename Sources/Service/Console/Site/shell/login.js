// The page that asks for a password or an access token.

import { ApiError } from "../core/api.js";
import { fill, h } from "../core/dom.js";
import { logIn } from "../core/session.js";
import { fields } from "../ui/form.js";
import { notice } from "../ui/widgets.js";

/** @param {string[]} methods What the listener accepts. @param {() => unknown} done */
export function loginPage(methods, done) {
  document.title = "Log in · Apus";
  /** @type {[string, string][]} */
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
  const outcome = h("div.slot", { role: "alert" });

  /** @param {Event} event */
  async function onsubmit(event) {
    event.preventDefault();
    try {
      await logIn(form.read());
      done();
    } catch (error) {
      if (!(error instanceof ApiError)) throw error;
      fill(outcome, notice("bad", error.message));
    }
  }

  return h(
    "main.entrance",
    h(
      "form.card",
      { onsubmit, oninput: form.read },
      h("img", { src: "/console/icon.svg", alt: "", width: 40, height: 40 }),
      h("div", h("h1", "Log in to Apus"), h("p.muted", "Use the credentials of your Kafka clients.")),
      options.length > 0
        ? [form.element, outcome, h("button.button.primary", { type: "submit" }, "Log in")]
        : notice("info", "This listener needs a client certificate. Install one in the browser and reload the page."),
    ),
  );
}
