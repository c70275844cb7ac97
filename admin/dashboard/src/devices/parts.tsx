// Small components that several pages of device management share.

import type { ComponentChildren, JSX } from "preact";
import { useEffect, useState } from "preact/hooks";
import type { Page } from "../api";
import { explain, say, State } from "../parts/Notice";
import { link } from "../route";
import { mayChange } from "../session";
import { clock, moment, t, type TextKey } from "../texts";
import { useAnswer, type Answer } from "../useAnswer";
import { download } from "./transfer";
import type { Device, Kind } from "./types";

export function timeText(value: string | number | null | undefined): string {
  const at = moment(value);
  return at === undefined ? "" : clock(at);
}

export const pairsText = (pairs: Record<string, string> = {}): string =>
  Object.entries(pairs).map((pair) => pair.join(" = ")).join(", ");

export const useKinds = (every = 0): Answer<Page<Kind>> => useAnswer("device_kinds?limit=1000", every);

export const kindOptions = (kinds?: Page<Kind>): [string, string][] => kinds?.data.map((x) => [x.name, x.name]) ?? [];

/** A signal that is aborted when the component is removed. */
export function useRemoval(): AbortSignal {
  const [controller] = useState(() => new AbortController());
  useEffect(() => () => controller.abort(), []);
  return controller.signal;
}

/** A button that opens a dialog. The dialog keeps the values that it was opened with, so that
 * a poll changes neither the form nor the version on which the change is based. */
export function DialogButton({ label, quiet, dialog }: {
  label: TextKey; quiet?: boolean; dialog: (close: () => void) => JSX.Element;
}) {
  const [opened, open] = useState<JSX.Element | undefined>(undefined);
  if (!mayChange()) return null;
  return (
    <>
      <button type="button" class={quiet ? "quiet" : ""} onClick={() => open(dialog(() => open(undefined)))}>{t(label)}</button>
      {opened}
    </>
  );
}

export function DownloadButton({ label, quiet, from, name }: { label: TextKey; quiet?: boolean; from: string; name: string }) {
  const [busy, work] = useState(false);
  const start = () => {
    work(true);
    download(from, name).catch((problem: Error) => say(explain(problem))).finally(() => work(false));
  };
  return <button type="button" class={quiet ? "quiet" : ""} disabled={busy} onClick={start}>{t(busy ? "wait" : label)}</button>;
}

/** The heading of a page about one thing, with a link back to its list. */
export function Heading({ list, name, state, children }: {
  list: "devices" | "jobs"; name: string; state?: ComponentChildren; children?: ComponentChildren;
}) {
  return (
    <div class="head">
      <h1><a href={link(list)}>{t(`${list}.title`)}</a> <span class="name">{name}</span></h1>
      {state}
      <span class="actions">{children}</span>
    </div>
  );
}

export function Tabs({ of, current, choose }: {
  of: [name: string, label: string][]; current: string; choose: (name: string) => void;
}) {
  return (
    <div class="tabs" role="tablist">
      {of.map(([name, label]) => (
        <button key={name} type="button" role="tab" aria-selected={name === current} onClick={() => choose(name)}>{label}</button>
      ))}
    </div>
  );
}

export function Presence({ of }: { of: Device }) {
  const tones = { online: "good", offline: "warn", never: "calm" } as const;
  return (
    <span class="states">
      {of.missing ? <State of="missing" tone="bad" /> : <State of={of.status} tone={tones[of.status]} />}
      {!of.enabled && <State of="disabled" tone="bad" />}
    </span>
  );
}

export type NewSecret = Pick<Device, "name" | "secret">;

/** The broker tells a secret only once, so it stays on the page until it is closed. */
export function SecretNotice({ of, close }: { of?: NewSecret; close: () => void }) {
  const secret = of?.secret;
  if (!secret) return null;
  return (
    <div class="notice" role="status">
      <p>{t("credential.made", { name: of.name })}</p>
      <p><code class="secret">{secret}</code></p>
      <p>
        {navigator.clipboard && <button type="button" onClick={() => navigator.clipboard.writeText(secret)}>{t("act.copy")}</button>}{" "}
        <button type="button" class="quiet" onClick={close}>{t("act.close")}</button>
      </p>
    </div>
  );
}
