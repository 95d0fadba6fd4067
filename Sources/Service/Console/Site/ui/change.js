// The dialog of every change: its fields, a preview, the confirmation, and the same as a `curl` command.

import { ApiError, send } from "../core/api.js";
import { curl } from "../core/curl.js";
import { fill, h } from "../core/dom.js";
import { refresh } from "../core/router.js";
import { copyable, openDialog, toast } from "./dialog.js";
import { fields } from "./form.js";
import { button, notice } from "./widgets.js";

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
  let isSending = false;
  let edits = 0;

  const needsPreview = () => spec.preview !== undefined && preview === undefined;

  /** @param {Values} values */
  const nextCall = (values) => spec.preview && needsPreview() ? spec.preview.call(values) : spec.call(values, preview);

  function update() {
    const values = form.read();
    submit.textContent = needsPreview() ? "Preview" : spec.submit;
    submit.className = `button ${spec.destructive && !needsPreview() ? "danger" : "primary"}`;
    submit.disabled = !needsPreview() && values.confirm !== spec.confirm;
    submit.setAttribute("aria-busy", String(isSending));
    for (const { name, type } of own) if (type === "password" && values[name]) values[name] = name.toUpperCase();
    fill(command, copyable(curl(nextCall(values)), "the curl command"));
  }

  /** @param {Event} event */
  function oninput({ target }) {
    if (!(target instanceof HTMLInputElement && target.name === "confirm")) {
      edits++;
      preview = undefined;
      fill(outcome);
    }
    update();
  }

  /** @param {Event} event */
  async function onsubmit(event) {
    event.preventDefault();
    if (isSending) return;
    const [values, edit] = [form.read(), edits];
    isSending = true;
    update();
    try {
      if (spec.preview && needsPreview()) {
        /** @type {Preview} */
        const answer = await send(nextCall(values));
        if (edit === edits) fill(outcome, h("div.card", spec.preview.render(preview = answer)));
      } else {
        toast(spec.done(await send(nextCall(values)), values));
        dialog.close();
        refresh();
      }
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

/** Throws the first failure of a request that has an outcome for each partition. @param {API.PartitionOutcome[]} outcomes */
export function checkOutcomes(outcomes) {
  const failed = outcomes.filter(({ error }) => error);
  if (failed.length === 0) return;
  const [{ topic, partition, error }] = failed;
  throw new ApiError(409, `${failed.length} of ${outcomes.length} partitions failed. ${topic}-${partition}: ${error}`);
}
