// Starts the console: the login if the listener needs one, and then the pages.

import { ApiError, onLoginEnded } from "./core/api.js";
import { h } from "./core/dom.js";
import { loadRights } from "./core/rights.js";
import { loginMethods, resume } from "./core/session.js";
import { finishSignOn } from "./core/signon.js";
import { frame } from "./shell/frame.js";
import { logInAgain, loginPage } from "./shell/login.js";
import { applyTheme } from "./shell/theme.js";
import { failure } from "./ui/states.js";

async function start() {
  try {
    const problem = await finishSignOn();
    const methods = await loginMethods();
    const session = await resume(methods);
    if (session) {
      onLoginEnded(() => logInAgain(methods));
      await loadRights();
    }
    document.body.replaceChildren(session ? frame(session) : loginPage(methods, start, problem));
    if (!session) document.querySelector("input")?.focus();
  } catch (error) {
    if (!(error instanceof ApiError)) throw error;
    document.body.replaceChildren(h("main.entrance", failure(error, start)));
  }
}

applyTheme();
await start();
