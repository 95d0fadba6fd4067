// The time zone in which times are shown and typed: the browser's, unless the user has chosen UTC.

const KEY = "apus.zone";

export const isUtc = () => localStorage.getItem(KEY) === "UTC";

export function toggleUtc() {
  if (isUtc()) localStorage.removeItem(KEY);
  else localStorage.setItem(KEY, "UTC");
}

/** Such as Europe/Berlin. */
export const zoneName = () => isUtc() ? "UTC" : Intl.DateTimeFormat().resolvedOptions().timeZone;

/** How many minutes the zone is ahead of UTC. @param {Date} date */
const minutesAhead = (date) => isUtc() ? 0 : -date.getTimezoneOffset();

/** The zone's offset at a time, such as UTC+5:30. @param {Date} date */
export function zoneOffset(date) {
  const ahead = minutesAhead(date);
  if (ahead === 0) return "UTC";
  const [hours, minutes] = [Math.floor(Math.abs(ahead) / 60), Math.abs(ahead) % 60];
  return `UTC${ahead > 0 ? "+" : "-"}${hours}${minutes > 0 ? `:${String(minutes).padStart(2, "0")}` : ""}`;
}

/** What a clock in the zone shows, as 2030-11-27T14:30:00. Empty for an invalid date. @param {Date} date */
export function wallTime(date) {
  const shifted = new Date(date.getTime() + minutesAhead(date) * 60_000);
  return Number.isNaN(shifted.getTime()) ? "" : shifted.toISOString().slice(0, -".000Z".length);
}

/**
 * The instant at which a clock in the zone shows `text`, in ISO 8601. Other texts remain.
 * @param {string} text @param {string} known An instant to prefer, because clocks that go back show an hour twice.
 */
export function fromWallTime(text, known = "") {
  const date = new Date(isUtc() ? `${text}Z` : text);
  if (Number.isNaN(date.getTime())) return text;
  return (wallTime(new Date(known)) === wallTime(date) ? new Date(known) : date).toISOString();
}
