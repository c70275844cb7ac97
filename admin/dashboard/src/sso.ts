// Single sign-on: the way to the OpenID provider and back. The login's ticket stays in this tab,
// so a callback that somebody else has prepared logs nobody in.

import { call, CallError } from "./api";
import type { Reply } from "./replies";
import { link, parse, route } from "./route";
import { begin, session, sessionOf } from "./session";
import { store } from "./store";

const place = "troupe.sso";

/** Why the last single sign-on of this page has failed. */
export const ssoFailure = store<Error | undefined>(undefined);

/** The words for status 403 are about the role of a user who is logged in. */
export function withoutStatus(problem: Error): Error {
  return problem instanceof CallError ? new Error(problem.message) : problem;
}

/** Leaves for the provider.
 * @param hasMoved  The browser has come from another address of the dashboard. */
export async function beginSso(hasMoved = false): Promise<void> {
  const { location: provider, ticket, dashboard_addr: home } = await call<Reply<"POST /sso/login/oidc">>("POST", "sso/login/oidc", {});
  // The provider returns to the configured address, which cannot read another origin's storage.
  if (!hasMoved && new URL(home).origin !== location.origin) return location.assign(home + link("sso", "", { from: location.hash || "#/" }));
  sessionStorage.setItem(place, JSON.stringify({ ticket, page: location.hash }));
  location.assign(provider);
}

/** Handles `#/sso`, which has the provider's answer, or else asks to begin a login here. */
export async function resumeSso(): Promise<void> {
  const { from, ...answer } = route.get().query;
  session.set(undefined);
  try {
    const { ticket, page } = JSON.parse(sessionStorage.getItem(place) ?? "{}") as { ticket?: string; page?: string };
    sessionStorage.removeItem(place);
    // This also takes the code out of the browser's history.
    const wanted = parse(from ?? page ?? "");
    history.replaceState(null, "", wanted.page === "sso" ? "#/" : link(wanted.page, wanted.subject, wanted.query));
    route.set(parse(location.hash));
    if (from) await beginSso(true);
    else begin(sessionOf(await call<Reply<"POST /sso/oidc/finish">>("POST", "sso/oidc/finish", { ...answer, ticket })));
  } catch (problem) {
    ssoFailure.set(withoutStatus(problem as Error));
    session.set(null);
  }
}
