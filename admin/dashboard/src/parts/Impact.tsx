// How much an action will affect, as the broker counts it before anything changes.

import { call } from "../api";
import type { Reply } from "../replies";
import { ownTenant } from "../session";
import { bytes, count, known, t } from "../texts";
import { useAnswer } from "../useAnswer";
import { explain, Silent } from "./Notice";

/** The command of `POST /preview` with its arguments, or "one" for an entry that takes nothing with it. */
export type Preview = [command: string, arguments?: Record<string, string | boolean | undefined>] | "one";

/** The broker counts for a form only when its user has stopped typing. */
const TYPING_MS = 300;

function Counts({ of: { affected, tenants, other_tenants_possible: others, missing } }: { of: Reply<"POST /preview"> }) {
  return (
    <>
      <ul>
        {affected.map((x) => {
          const n = x.kind === "bytes" ? bytes(x.count) : count(x.count);
          return <li>{known(`impact.of.${x.kind}`) ?? x.kind} <b>{known(`impact.is.${x.precision}`, { n }) ?? n}</b></li>;
        })}
      </ul>
      {!ownTenant() && (
        <p>
          {tenants.length > 0 && `${t("impact.tenants", { names: tenants.slice(0, 10).join(", ") + (tenants.length > 10 ? ", …" : ""), n: tenants.length })} `}
          {others ? t(tenants.length > 0 ? "impact.others_possible" : "impact.tenants_possible") : tenants.length === 0 && t("impact.no_tenants")}
        </p>
      )}
      <Silent nodes={missing} />
    </>
  );
}

export function Impact({ of, isTyped }: { of: Preview; isTyped: boolean }) {
  const { value, error } = useAnswer(of === "one" ? undefined : "preview", 0, async (signal) => {
    if (isTyped) await new Promise((resume) => setTimeout(resume, TYPING_MS));
    const given = Object.entries(of[1] ?? {}).filter(([, x]) => x).map(([name, x]) => [name, `${x}`]);
    return call<Reply<"POST /preview">>("POST", "preview", { command: of[0], arguments: Object.fromEntries(given) }, signal);
  });
  return (
    <div class="impact" aria-live="polite">
      {of === "one" ? <p>{t("impact.one")}</p>
        : value ? <Counts of={value} />
          : <p>{error ? `${t("impact.unknown")} ${explain(error)}` : t("impact.counting")}</p>}
    </div>
  );
}
