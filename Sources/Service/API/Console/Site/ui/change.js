// The dialog of every change: its fields, a preview, the confirmation, and the same as a `curl` command.

import { ApiError, send } from "../core/api.js";
import { curl } from "../core/curl.js";
import { fill, h } from "../core/dom.js";
import { refresh } from "../core/router.js";
import { copyable, openDialog, toast } from "./dialog.js";
import { fields } from "./form.js";
import { button, name as shown, notice } from "./widgets.js";

/** A check that fails is a warning too, and does not block the change. @param {Pick<Change<never, never>, "warnings">} spec @param {Values} values */
async function warningsOf(spec, values) {
  try {
    return await spec.warnings?.(values) ?? [];
  } catch (error) {
    if (!(error instanceof ApiError)) throw error;
    return [`The effects of this change could not be checked: ${error.message}`];
  }
}

/** @template Result @param {Call[]} calls @returns {Promise<Result>} */
async function sendAll([first, ...rest]) {
  /** @type {Result} */
  const result = await send(first);
  if (rest.length === 0) return result;
  try {
    return await sendAll(rest);
  } catch (error) {
    if (!(error instanceof ApiError)) throw error;
    throw new ApiError(error.status, `The first step is done, but the next has failed: ${error.message}`);
  }
}

/** @template Result, Preview @param {Change<Result, Preview>} spec */
export function change(spec) {
  const own = spec.fields ?? [];
  const typed = spec.confirm === undefined ? [] : [{ name: "confirm", label: `Type ${spec.confirm} to confirm` }];
  const form = fields([...own, ...typed]);
  const [outcome, command] = [h("div.slot", { role: "alert" }), h("div")];
  const submit = h("button.button", { type: "submit" });
  const cancel = button("Cancel", () => dialog.close());
  /** The preview of the current values. @type {Preview | undefined} */
  let preview;
  /** The warnings about the current values, once they are known. @type {string[] | undefined} */
  let warnings;
  let isSending = false;
  let edits = 0;

  const needsPreview = () => spec.preview !== undefined && preview === undefined;

  /** @param {Values} values */
  const nextCalls = (values) =>
    [spec.preview && needsPreview() ? spec.preview.call(values) : spec.call(values, preview)].flat();

  function update() {
    const values = form.read();
    const isWarned = warnings !== undefined && warnings.length > 0;
    submit.textContent = needsPreview() ? "Preview" : isWarned ? `${spec.submit} anyway` : spec.submit;
    submit.className = `button ${(spec.destructive || isWarned) && !needsPreview() ? "danger" : "primary"}`;
    submit.disabled = !needsPreview() && values.confirm !== spec.confirm;
    submit.setAttribute("aria-busy", String(isSending));
    for (const { name, type } of own) if (type === "password" && values[name]) values[name] = name.toUpperCase();
    fill(command, copyable(nextCalls(values).map(curl).join("\n"), "the curl command"));
  }

  /** @param {Event} event */
  function oninput({ target }) {
    if (!(target instanceof HTMLInputElement && target.name === "confirm")) {
      edits++;
      preview = warnings = undefined;
      fill(outcome);
    }
    update();
  }

  /** Shows the preview and the warnings. Returns false if the user has to read them first. @param {Values} values */
  async function prepare(values) {
    if (warnings !== undefined) return true;
    const edit = edits;
    /** @type {Preview | undefined} */
    const answer = spec.preview && await send(spec.preview.call(values));
    const found = await warningsOf(spec, values);
    if (edit !== edits || !dialog.open) return false;
    [preview, warnings] = [answer, found];
    fill(
      outcome,
      answer !== undefined && h("div.card", spec.preview?.render(answer)),
      found.length > 0 && notice("warn", found.map((text) => h("p", text))),
    );
    // A second Enter must not pass over a warning.
    if (found.length > 0) cancel.focus();
    return answer === undefined && found.length === 0;
  }

  /** @param {Event} event */
  async function onsubmit(event) {
    event.preventDefault();
    if (isSending) return;
    const values = form.read();
    isSending = true;
    update();
    try {
      if (!await prepare(values)) return;
      toast(await spec.done(await sendAll(nextCalls(values)), values));
      dialog.close();
      refresh();
    } catch (error) {
      if (!(error instanceof ApiError)) throw error;
      fill(outcome, notice("bad", error.message));
    } finally {
      isSending = false;
      update();
      outcome.scrollIntoView({ block: "nearest" });
    }
  }

  const body = h(
    "div.body",
    spec.text && h("p", spec.text),
    form.element,
    outcome,
    h("details.curl", { open: true }, h("summary", "The same with curl"), command),
  );
  update();
  const dialog = openDialog(spec.title, "form", h("form", { oninput, onsubmit }, body, h("footer", cancel, submit)));
  const first = form.element.querySelector(":is(input, select, textarea):enabled");
  (first instanceof HTMLElement ? first : spec.destructive ? cancel : submit).focus();
}

/** A `done` that throws the first failure of a partition. @param {(data: API.PartitionOutcome[]) => string} success */
export const ifAllDone = (success) => (/** @type {API.PartitionOutcomeList} */ { data }) => {
  const failed = data.filter(({ error }) => error);
  if (failed.length === 0) return success(data);
  const [{ topic, partition, error }] = failed;
  throw new ApiError(409, `${failed.length} of ${data.length} partitions failed. ${topic}-${partition}: ${error}`);
};

/** The dialog that deletes an item by its name. @param {string} noun @param {string} path @param {string} text @param {Field[]} [fields] */
export const deletion = (noun, path, text, fields) => (/** @type {string} */ name) =>
  change({
    title: `Delete ${shown(name)}`,
    text,
    fields,
    submit: `Delete ${noun}`,
    destructive: true,
    call: (values) => ({ method: "DELETE", path, query: { name, ...values } }),
    done: () => `Deleted the ${noun} ${name}.`,
  });

/** @param {string} path @param {object} [body] @returns {Call} */
export const post = (path, body) => ({ method: "POST", path, body });
