// Which page is shown: `#/client/sensor%207?tab=queue`. It stands behind the #, so
// the page works under any path of a proxy and the server needs to know no route.

import { store } from "./store";

export interface Route {
  /** The text that was parsed. */
  hash: string;
  page: string;
  /** What the page is about, such as a client identifier; may be empty. */
  subject: string;
  query: Record<string, string>;
}

function decode(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}

export function parse(hash: string): Route {
  const [path = "", query = ""] = hash.replace(/^#?\/?/, "").split("?", 2);
  const slash = path.indexOf("/");
  return {
    hash,
    page: slash < 0 ? path : path.slice(0, slash),
    subject: slash < 0 ? "" : decode(path.slice(slash + 1)),
    query: Object.fromEntries(new URLSearchParams(query)),
  };
}

export function link(page: string, subject = "", query: Record<string, string> = {}): string {
  const asked = new URLSearchParams(Object.entries(query).filter(([, value]) => value !== ""));
  return `#/${page}${subject === "" ? "" : `/${encodeURIComponent(subject)}`}${
    `${asked}` === "" ? "" : `?${asked}`}`;
}

export const route = store<Route>(parse(location.hash));

/** Set by a page with unsaved edits, which then stays and asks its user. */
export const guard: { ask?: () => void } = {};

addEventListener("hashchange", () => {
  const next = parse(location.hash), shown = route.get();
  if (!guard.ask || (next.page === shown.page && next.subject === shown.subject)) return route.set(next);
  // The wanted page is now one step back, whether a link or the back button has led to it.
  history.pushState(null, "", shown.hash);
  guard.ask();
});

export function go(to: string): void {
  location.hash = to;
}

/** Leaves a page whose edits no longer matter. */
export function leave(to?: string): void {
  guard.ask = undefined;
  if (to) go(to);
  else history.back();
}

/** Filters change the address without a step for the back button. */
export function refine(query: Record<string, string>): void {
  const { page, subject } = route.get();
  history.replaceState(null, "", link(page, subject, query));
  route.set(parse(location.hash));
}
