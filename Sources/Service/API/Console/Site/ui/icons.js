// Icons: strokes on a grid of 16 by 16.

import { svg } from "../core/dom.js";

const RING = "M14 8A6 6 0 1 1 2 8a6 6 0 0 1 12 0";

export const shapes = {
  overview: "M2.5 2.5h4.5v6H2.5zM9.5 2.5h4v3.5h-4zM9.5 8.5h4v5h-4zM2.5 11h4.5v2.5H2.5z",
  topics: "M8 2l6 3-6 3-6-3zM2 8l6 3 6-3M2 11l6 3 6-3",
  groups:
    "M8.2 5.2a2.2 2.2 0 1 1-4.4 0 2.2 2.2 0 0 1 4.4 0M1.8 13c.3-4.4 8.1-4.4 8.4 0M10.5 3.2c2.2.6 2.2 3.4 0 4M12 9.8c1.3.5 2.1 1.6 2.2 3.2",
  schemas: "M5.5 2.5c-3 0 0 5.5-3.3 5.5 3.3 0 .3 5.5 3.3 5.5M10.5 2.5c3 0 0 5.5 3.3 5.5-3.3 0-.3 5.5-3.3 5.5",
  tables: "M2 3h12v10H2zM2 6.5h12M6 3v10",
  transactions: "M2.5 5.5h11L11 3M13.5 10.5h-11L5 13",
  connectors: "M1.5 2.5h4v4h-4zM10.5 9.5h4v4h-4zM5.5 4.5H8v7h2.5",
  brokers: "M2.5 2.5h11V7h-11zM2.5 9h11v4.5h-11zM5 4.75h.1M5 11.25h.1",
  quorum: "M6.2 2h3.6v3.6H6.2zM2 10.4h3.6V14H2zM10.4 10.4H14V14h-3.6zM7 5.6l-2.7 4.8M9 5.6l2.7 4.8M5.6 12.2h4.8",
  clients: "M6 2v3M10 2v3M4 5h8v2.5a4 4 0 0 1-8 0zM8 11.5V14",
  access: "M8 1.8l5.2 2v4c0 3-2 5.2-5.2 6.4C4.8 13 2.8 10.8 2.8 7.8v-4zM6 8l1.5 1.5L10.2 6.5",
  findings: "M1.5 8.5h3L6.3 3l3.2 10 1.8-4.5h3.2",
  alerts: "M2.8 11.5h10.4C12.2 10.3 12 9 12 6.3a4 4 0 0 0-8 0c0 2.7-.2 4-1.2 5.2M6.7 13.8h2.6",
  reports: "M3.5 2h6l3 3v9h-9zM6 11.5v-2M8 11.5v-4M10 11.5v-3",
  usage: "M7 3a5.5 5.5 0 1 0 6 6H7zM9.5 2v4.5H14A4.5 4.5 0 0 0 9.5 2",
  throughput: "M3.5 12.5a6 6 0 1 1 9 0zM8 9l2.5-3",
  code: "M5 4.5L1.8 8 5 11.5M11 4.5L14.2 8 11 11.5M9.2 3L6.8 13",
  search: "M11.5 7a4.5 4.5 0 1 1-9 0 4.5 4.5 0 0 1 9 0M10.4 10.4L14 14",
  plus: "M8 3v10M3 8h10",
  close: "M4 4l8 8M12 4l-8 8",
  menu: "M2.5 4h11M2.5 8h11M2.5 12h11",
  more: "M3.3 8h.4M7.8 8h.4M12.3 8h.4",
  left: "M10 3.5L5.5 8l4.5 4.5",
  right: "M6 3.5L10.5 8 6 12.5",
  up: "M8 13V3M4.5 6.5L8 3l3.5 3.5",
  down: "M8 3v10M4.5 9.5L8 13l3.5-3.5",
  copy: "M5.5 5.5h8v8h-8zM3.5 10.5h-1v-8h8v1",
  download: "M8 2v8M5 7l3 3 3-3M2.5 11v2.5h11V11",
  edit: "M2.5 13.5l.7-3.2L11 2.5 13.5 5l-7.8 7.8zM9.5 4L12 6.5",
  trash: "M2.5 4h11M6 4V2.3h4V4M3.8 4l.7 9.7h7l.7-9.7",
  undo: "M5.5 3l-3 3 3 3M2.5 6h7a3.5 3.5 0 0 1 0 7H7",
  play: "M4.5 2.8L13 8l-8.5 5.2z",
  pause: "M5.5 3v10M10.5 3v10",
  check: `${RING}M5.5 8.2l1.8 1.8 3.3-3.8`,
  info: `${RING}M8 7.5V11M8 5.2v.1`,
  warning: "M8 2.2l6.3 11.3H1.7zM8 6.5v3.2M8 11.6v.1",
  lock: "M3.5 7h9v6.5h-9zM5.5 7V5a2.5 2.5 0 0 1 5 0v2",
  empty: "M2 9l2-5.5h8L14 9v4H2zM2 9h3.5l1 1.5h3l1-1.5H14",
  theme: `${RING}M8 2v12M8 5h4.8M8 8h6M8 11h4.8`,
  logout: "M6.5 2.5h-4v11h4M6.5 8H14M11 5l3 3-3 3",
};

/** @param {keyof typeof shapes} name */
export function icon(name) {
  return svg("svg.icon", { viewBox: "0 0 16 16", "aria-hidden": "true" }, svg("path", { d: shapes[name] }));
}
