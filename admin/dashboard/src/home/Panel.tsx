// One titled part of the home page.

import type { ComponentChildren } from "preact";
import { CallError } from "../api";
import { Failure } from "../parts/Notice";
import { t, type TextKey } from "../texts";
import type { Answer } from "../useAnswer";

export const POLL_MS = 10_000;

/** The key lacks the route's scope. */
export function isWithheld(error: Error | undefined): boolean {
  return error instanceof CallError && error.status === 403;
}

/** @param to  the page that the title links to
 *  @param of  the answer whose failure the panel shows */
export function Panel({ title, to, of, children }: {
  title: TextKey; to?: string; of?: Pick<Answer<unknown>, "error" | "again">;
  children: ComponentChildren;
}) {
  if (isWithheld(of?.error)) return null;
  return (
    <section class="panel" aria-label={t(title)}>
      <h2>{to ? <a href={to}>{t(title)}</a> : t(title)}</h2>
      {of?.error && <Failure error={of.error} again={of.again} />}
      {children}
    </section>
  );
}

/** Says how many rows a list leaves out. */
export function More({ total = 0, shown }: { total?: number; shown: number }) {
  return total > shown ? <p class="count">{t("home.more", { n: total - shown })}</p> : null;
}
