// The dead letters of a share group.

import { ApiError, get, send } from "../../core/api.js";
import { h } from "../../core/dom.js";
import { plural } from "../../core/format.js";
import { rightsOn } from "../../core/rights.js";
import { refresh } from "../../core/router.js";
import { change } from "../../ui/change.js";
import { live } from "../../ui/live.js";
import { actionsColumn, column, minor, searchField, table, textColumn, toolbar, wideColumn } from "../../ui/table.js";
import { button, card, recordLink, relative } from "../../ui/widgets.js";
import { preview } from "../records/browser.js";

/** @param {string} id @param {string[]} [letters] */
function redrive(id, letters) {
  /** @param {Values} values @param {string} [cursor] @returns {Call} */
  const call = ({ trust, again, discard }, cursor) => ({
    method: "POST",
    path: "group/redrive",
    query: { id },
    body: { letters, all: !letters, trust_letters: !!trust, allow_duplicates: !!again, discard: !!discard, cursor },
  });
  change({
    title: `Send back ${letters ?? "all letters"}`,
    text: "With a dead-letter topic, each job is appended to its topic again, for all groups.",
    fields: [
      { name: "trust", label: "Trust letters that their topic does not confirm", type: "checkbox" },
      { name: "again", label: "Allow duplicates", type: "checkbox" },
      { name: "discard", label: "Discard instead of sending", type: "checkbox" },
    ],
    submit: "Confirm",
    call: (values) => call(values),
    async done(/** @type {API.RedriveResult} */ step, values) {
      let { done, failed, failures: [first] } = step;
      while (step.cursor) {
        step = await send(call(values, step.cursor));
        done += step.done;
        failed += step.failed;
        first ??= step.failures[0];
      }
      const text = `${values.discard ? "Discarded" : "Sent back"} ${plural(done, "letter")}.`;
      if (!first) return text;
      refresh();
      throw new ApiError(409, `${text} ${failed} failed. ${first.id}: ${first.reason}`);
    },
  });
}

/** @param {string} topic @param {number} partition @param {string} at */
const record = (topic, partition, at) => recordLink(`${topic} ${partition}:${at}`, topic, partition, at);

/** The next page with a letter. The URL has the cursor as `offset`. @param {View} view @param {string} id */
async function loadLetters(view, id) {
  const search = view.get("search") || null;
  let page = await get("group/dead-letters", { id, search, cursor: view.get("offset") || null });
  while (page.data.length === 0 && page.cursor && view.get("search") === (search ?? "")) {
    const next = await get("group/dead-letters", { id, search, cursor: page.cursor });
    page = { ...next, unread: page.unread + next.unread };
  }
  return page;
}

/** @param {View} view @param {string} id */
export function lettersTab(view, id) {
  const load = () =>
    Promise.all([loadLetters(view, id), rightsOn("GROUP", `${id}.apus-redrive`), rightsOn("GROUP", id)]);
  const region = live(view, load, ([{ topic, data, cursor, unread }, onLetters, onGroup]) => {
    const allows = topic ? onLetters : onGroup;
    return card(
      plural(data.length, "letter"),
      [
        unread > 0 && `${plural(unread, "job")} cannot be read`,
        cursor && button("Next page", () => view.set({ offset: cursor })),
        allows("READ") && !view.get("search") && button("Send all back", () => redrive(id)),
      ],
      table("Dead letters", data, [
        column("Letter", (row) => topic ? recordLink(row.id, topic, row.partition, row.offset) : row.id),
        minor(column("Time", (row) => relative(row.time))),
        column("Job", (row) => record(row.source_topic, row.source_partition, row.source_offset)),
        minor(column("Key", (row) => h("span.clipped", row.key && preview(row.key)))),
        wideColumn("Value", (row) => row.value && preview(row.value)),
        textColumn("Cause", (row) => [row.cause, row.interrupted && " (redrive not finished)"]),
        allows("READ") &&
        actionsColumn((row) => button("Send back", () => redrive(id, [row.id]))),
      ]),
    );
  }, { seconds: 30 });
  return [toolbar(searchField(view, "Search keys and values")), region];
}
