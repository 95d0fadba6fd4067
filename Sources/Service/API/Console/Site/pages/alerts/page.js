// Alerts on the lag of groups, and where notifications go.

import { get } from "../../core/api.js";
import { h } from "../../core/dom.js";
import { live } from "../../ui/live.js";
import { allClear } from "../../ui/states.js";
import { heading, tabs } from "../../ui/widgets.js";
import { findingList } from "../findings.js";
import { loadRules } from "./reach.js";
import { receiversTab } from "./receivers.js";
import { rulesTab } from "./rules.js";
import { silencesTab } from "./silences.js";

/** @param {[API.AlertList, unknown]} loaded */
function firing([{ data }]) {
  return h(
    "div.card",
    data.length > 0 ? findingList(data) : allClear("No alert is firing", "A rule watches the lag of a group."),
  );
}

/** @param {View} view */
export function alertsPage(view) {
  return [
    heading("Alerts"),
    tabs(view, "alerts", {}, [
      ["firing", "Firing", () => live(view, () => Promise.all([get("alerts"), loadRules()]), firing)],
      ["rules", "Rules", rulesTab],
      ["silences", "Silences", silencesTab],
      ["receivers", "Receivers", receiversTab],
    ]),
  ];
}
