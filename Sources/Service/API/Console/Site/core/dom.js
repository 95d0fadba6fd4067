// Builds elements and updates them in place. No function here parses markup, so users' text stays text.

const SVG = "http://www.w3.org/2000/svg";

/** Characters that would be invisible or would reorder the text around them. */
const UNPRINTABLE = /[^\P{Cc}\t\n]|[\u200b\u202a-\u202e\u2066-\u2069\ufeff]/gu;

/** @type {WeakMap<EventTarget, Record<string, (event: never) => unknown>>} */
const listeners = new WeakMap();

/** @param {Event} event */
function dispatch(event) {
  if (event.currentTarget) listeners.get(event.currentTarget)?.[event.type]?.(/** @type {never} */ (event));
}

/** @param {Element} element @param {Record<string, (event: never) => unknown>} byType */
function listen(element, byType) {
  listeners.set(element, byType);
  for (const type of Object.keys(byType)) element.addEventListener(type, dispatch);
}

/** @param {Child} child @returns {Node[]} */
function nodes(child) {
  if (Array.isArray(child)) return child.flatMap(nodes);
  if (child instanceof Node) return [child];
  if (child === null || child === undefined || child === false || child === "") return [];
  const text = String(child).replace(UNPRINTABLE, (c) => `\\u${c.charCodeAt(0).toString(16).padStart(4, "0")}`);
  return [document.createTextNode(text)];
}

/** @param {HTMLElement | SVGElement} element @param {string[]} classes @param {(Attributes | Child)[]} parts */
function build(element, classes, parts) {
  if (classes.length > 0) element.classList.add(...classes);
  /** @type {Record<string, (event: never) => unknown>} */
  const byType = {};
  for (const part of parts) {
    if (typeof part !== "object" || part === null || part instanceof Node || Array.isArray(part)) {
      for (const node of nodes(part)) element.append(node);
      continue;
    }
    for (const [name, value] of Object.entries(part)) {
      if (value === null || value === undefined || value === false) continue;
      if (typeof value === "function") byType[name.slice(2)] = value;
      else if (name === "class") element.classList.add(String(value));
      else if (name.startsWith("--")) element.style.setProperty(name, String(value));
      else element.setAttribute(name, value === true ? "" : String(value));
    }
  }
  listen(element, byType);
}

/**
 * Builds an element, as in `h("a.quiet", { href }, "text")`.
 * @template {string} Selector
 * @param {Selector} selector A tag and its classes.
 * @param {(Attributes | Child)[]} parts
 */
export function h(selector, ...parts) {
  const [tag, ...classes] = selector.split(".");
  const element = document.createElement(tag);
  build(element, classes, parts);
  return /** @type {ElementOf<Selector>} */ (element);
}

/** Builds an element of SVG. @param {string} selector @param {(Attributes | Child)[]} parts */
export function svg(selector, ...parts) {
  const [tag, ...classes] = selector.split(".");
  const element = document.createElementNS(SVG, tag);
  build(element, classes, parts);
  return element;
}

/** Replaces the content of an element. @param {Element} parent @param {Child[]} content */
export function fill(parent, ...content) {
  parent.replaceChildren(...nodes(content));
}

/**
 * Makes the content of an element equal to `content`, and keeps its nodes where it can, so that focus, selection and
 * scroll positions survive. Elements with `data-keep` stay as they are.
 * @param {Element} parent @param {Child[]} content
 */
export function patch(parent, ...content) {
  const [present, wanted] = [[...parent.childNodes], nodes(content)];
  wanted.forEach((node, index) => {
    const old = present[index];
    if (!old) parent.append(node);
    else if (old.nodeName !== node.nodeName) old.replaceWith(node);
    else if (old instanceof HTMLElement || old instanceof SVGElement) update(old, /** @type {typeof old} */ (node));
    else if (old.nodeValue !== node.nodeValue) old.nodeValue = node.nodeValue;
  });
  for (const old of present.slice(wanted.length)) old.remove();
}

/** @param {HTMLElement | SVGElement} old @param {HTMLElement | SVGElement} wanted */
function update(old, wanted) {
  if ("keep" in old.dataset && "keep" in wanted.dataset) return;
  for (const name of old.getAttributeNames()) {
    if (name !== "open" && !wanted.hasAttribute(name)) old.removeAttribute(name);
  }
  for (const { name, value } of wanted.attributes) {
    if (old.getAttribute(name) === value) continue;
    // The content security policy forbids the attribute, but not the property.
    if (name === "style") old.style.cssText = value;
    else old.setAttribute(name, value);
  }
  listen(old, listeners.get(wanted) ?? {});
  patch(old, [...wanted.childNodes]);
}

/** Offers bytes or text as a file. @param {string} name @param {BlobPart} content */
export function download(name, content) {
  const href = URL.createObjectURL(new Blob([content], { type: "application/octet-stream" }));
  h("a", { href, download: name }).click();
  setTimeout(() => URL.revokeObjectURL(href), 60_000);
}
