// What the page has to say about itself: failures, emptiness, things just done.

import type { ComponentChildren } from "preact";
import { useEffect } from "preact/hooks";
import { CallError, type Missing } from "../api";
import { serverText } from "../messages";
import { language } from "../settings";
import { store } from "../store";
import { count, known, t } from "../texts";

export function explain(error: Error): string {
  if (error instanceof TypeError) return t("error.unreachable");
  const text = serverText(error.message);
  if (!(error instanceof CallError)) return text;
  if (error.status === 403) return `${t("error.role")} ${text}`;
  // Without a translation, at least the kind of the refusal is said in Chinese.
  if (language.get() === "en" || text !== error.message) return text;
  return `${known(`error.status.${error.status}`) ?? t("error.status.other")} ${text}`;
}

export function Failure({ error, again }: { error: Error; again?: () => void }) {
  const old = error instanceof CallError && error.status === 404 && error.code === "";
  return (
    <p class="notice bad" role="alert">
      <span>{old ? t("error.unknown_call") : explain(error)}</span>
      {again && <button type="button" onClick={again}>{t("act.again")}</button>}
    </p>
  );
}

export function Silent({ nodes = [] }: { nodes?: Missing[] }) {
  return <>{nodes.map((x) => <p class="notice" role="status">{t("error.node", { node: x.node, reason: serverText(x.reason) })}</p>)}</>;
}

export function Empty({ children }: { children: ComponentChildren }) {
  return <p class="empty">{children}</p>;
}

const said = store<{ text: string; number: number } | undefined>(undefined);

/** Shows what was done, for a few seconds. */
export function say(text: string): void {
  said.set({ text, number: (said.get()?.number ?? 0) + 1 });
}

export function Said() {
  const now = said.use();
  useEffect(() => {
    if (!now) return;
    const timer = setTimeout(() => said.set(undefined), 5_000);
    return () => clearTimeout(timer);
  }, [now]);
  return <div class="said" role="status">{now && <span key={now.number}>{now.text}</span>}</div>;
}

export type Tone = "good" | "warn" | "bad" | "calm";

export function Badge({ tone, children }: { tone: Tone; children: ComponentChildren }) {
  return <span class={`badge ${tone}`}>{children}</span>;
}

/** A number that is best 0, and stands out from `loud` on. */
export function Amount({ of, tone, loud = 1 }: { of: number; tone: Tone; loud?: number }) {
  return of >= loud ? <Badge tone={tone}>{count(of)}</Badge>
    : <span class={of === 0 ? "zero" : ""}>{count(of)}</span>;
}

/** A word of the API, such as "running", in the person's language. */
export function State({ of, tone }: { of: string; tone: Tone }) {
  return <Badge tone={tone}>{known(`state.${of}`) ?? of}</Badge>;
}
