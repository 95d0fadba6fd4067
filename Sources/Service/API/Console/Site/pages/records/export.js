// Saves all records that a view matches.

import { ApiError, sendForText } from "../../core/api.js";
import { download, fill, h } from "../../core/dom.js";
import { bytes, plural } from "../../core/format.js";
import { firstArray, parse } from "../../core/json.js";
import { openDialog } from "../../ui/dialog.js";
import { button, notice } from "../../ui/widgets.js";
import { checked } from "./reader.js";

/** The file is in the browser's memory until it is complete. */
const LENGTH_MAX = 200_000_000;

/** Reads to the end, and saves JSON lines. The user can save earlier. @param {string} topic @param {Query} query */
export async function exportMatches(topic, query) {
  /** @type {string[]} */
  const lines = [];
  const run = new AbortController();
  const progress = h("div.body", { role: "status" }, "Searching…");
  function save() {
    download(`${topic}.jsonl`, lines.join(""));
    dialog.close();
  }
  const dialog = openDialog("Export all matches", "form", progress, h("footer", button("Save what is found", save)));
  dialog.addEventListener("close", () => run.abort());
  let [cursor, length] = [/** @type {string | undefined} */ (undefined), 0];
  let omission;
  try {
    while (length < LENGTH_MAX) {
      const text = await sendForText(
        { method: "GET", path: "records", query: { ...query, cursor, limit: 10_000 } },
        run,
      );
      const page = /** @type {API.RecordPage} */ (parse(text));
      for (const record of firstArray(text)) lines.push(`${record}\n`);
      length += text.length;
      if (page.incomplete) omission ??= notice("warn", h("p", "The export may lack matches."), h("p", page.warning));
      if (checked(page).done) {
        return omission ? fill(progress, `${plural(lines.length, "record")} found`, omission) : save();
      }
      cursor = page.cursor;
      fill(progress, `${plural(lines.length, "record")} so far, ${bytes(length)}`, omission);
    }
    throw new ApiError(413, `An export has ${bytes(LENGTH_MAX)} at most. Narrow the search, or use apus consume.`);
  } catch (error) {
    if (!(error instanceof ApiError)) throw error;
    const failure = `The export is incomplete after ${plural(lines.length, "record")}. ${error.message}`;
    fill(progress, notice("bad", failure), omission);
  }
}
