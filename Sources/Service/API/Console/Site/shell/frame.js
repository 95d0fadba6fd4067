// What surrounds every page: the navigation, the cluster's condition and the user.

import { token } from "../core/api.js";
import { cluster, health, onCluster, pause, watchCluster } from "../core/cluster.js";
import { fill, h, patch } from "../core/dom.js";
import { loadRights } from "../core/rights.js";
import { href, redraw, route } from "../core/router.js";
import { logOut } from "../core/session.js";
import { isUtc, toggleUtc, zoneOffset } from "../core/zone.js";
import { destinations, openDestinations } from "../pages/destinations.js";
import { toasts } from "../ui/dialog.js";
import { icon } from "../ui/icons.js";
import { empty } from "../ui/states.js";
import { heading, iconButton, link, notice, status } from "../ui/widgets.js";
import { listenToKeys } from "./keys.js";
import { findOtherConsoles, otherConsoles } from "./others.js";
import { openPalette } from "./palette.js";
import { toggleTheme } from "./theme.js";

const RIGHTS_INTERVAL_MS = 30_000;

/** @param {Destination | undefined} current */
function links(current) {
  return openDestinations().map((one, index, all) => [
    one.section !== all[index - 1]?.section && one.section && h("span.section", one.section),
    h("a", { href: href(one.path), "aria-current": one === current && "page" }, icon(one.icon), one.title),
  ]);
}

/** Keeps the cluster's condition in the sidebar, and its problems above the page. @param {Element} condition @param {Element} banner */
function showCondition(condition, banner) {
  const { overview, error } = cluster;
  if (error?.isTransient) {
    patch(condition, status("No answer", "bad"));
    const others = otherConsoles().map((other, index) => [index === 0 ? " Or continue on " : ", ", other]);
    patch(banner, notice("bad", error.message, " The console keeps trying.", others, others.length > 0 && "."));
  } else if (overview) {
    const { tone, label, problems } = health(overview);
    patch(condition, status(label, tone));
    patch(banner, problems.length > 0 && notice(tone, problems.join(" "), " ", link("Show brokers", "brokers")));
  }
}

/** Shows the zone of all times, and switches between the browser's and UTC. */
function zoneSwitch() {
  const element = h("button.zone-switch", { type: "button", onclick });
  function show() {
    element.textContent = zoneOffset(new Date());
    element.title = isUtc() ? "Show times in the browser's zone" : "Show times in UTC";
  }
  function onclick() {
    toggleUtc();
    show();
    redraw();
  }
  show();
  return element;
}

/** ACLs change rarely. The next page that the user opens follows them. */
async function watchRights() {
  while (true) {
    await pause(RIGHTS_INTERVAL_MS);
    if (!cluster.error) await loadRights();
  }
}

/** @param {API.Session} session */
export function frame(session) {
  const navigation = h("nav", { "aria-label": "Pages" });
  const [condition, banner] = [h("span.condition"), h("div.slot.banner", { role: "status" })];
  const page = h("div.page");
  const main = h("main", { tabindex: -1 }, banner, page);
  const toggle = iconButton("menu", "Menu", () => setMenu(!sidebar.classList.contains("open")));
  const setMenu = (/** @type {boolean} */ isOpen) =>
    toggle.setAttribute("aria-expanded", String(sidebar.classList.toggle("open", isOpen)));
  const shortcut = /Mac|iP/.test(navigator.platform) ? "⌘K" : "Ctrl K";
  const title = [session.principal, ...session.groups ?? []].join("\nGroup:");
  const sidebar = h(
    "aside.sidebar",
    h("button.skip.button", { type: "button", onclick: () => main.focus() }, "Skip to the page"),
    h("div.brand", toggle, h("img", { src: "console/icon.svg", alt: "" }), h("b", "Apus"), condition),
    h("button.finder", { type: "button", onclick: openPalette }, icon("search"), "Search", h("kbd", shortcut)),
    navigation,
    h(
      "div.user",
      h(
        "div",
        h("b", { title }, session.principal.replace(/^User:/, "")),
        `on node ${session.node_id}`,
      ),
      zoneSwitch(),
      iconButton("theme", "Switch between light and dark", toggleTheme),
      token.get() !== null && iconButton("logout", "Log out", logOut),
    ),
  );

  route((path, view) => {
    const current = destinations.find((one) => one.path === path || one.detail?.path === path);
    const content = current?.path === path ? current : current?.detail;
    const tabHadFocus = document.activeElement?.closest(".tabs");
    for (const dialog of document.querySelectorAll("dialog")) if (!dialog.matches(".cover")) dialog.close();
    setMenu(false);
    patch(navigation, links(current));
    fill(page, content?.render(view) ?? [heading("Not found"), h("div.card", empty("This page does not exist"))]);
    const tab = tabHadFocus && page.querySelector(".tabs [aria-current]");
    (tab instanceof HTMLElement ? tab : main).focus({ preventScroll: true });
    if (!tab) scrollTo(0, 0);
  });
  onCluster(() => showCondition(condition, banner));
  onCluster(findOtherConsoles);
  listenToKeys();
  watchCluster();
  watchRights();
  return h("div.frame", sidebar, main, toasts);
}
