// How rules, connectors, actions and sources are, and what they have counted.

import { path } from "../api";
import { serverText } from "../messages";
import { Amount, Badge, State } from "../parts/Notice";
import { count, duration, known, t } from "../texts";
import { useAnswer } from "../useAnswer";
import type { Counters, DataRule, Health } from "./types";

/** Also if its connector is paused, which only the broker's reason tells. */
export const isPaused = (x: Health): boolean => x.enable === false || x.status_reason === "it is disabled";

export function Status({ of: x }: { of: Health }) {
  if (isPaused(x)) return <Badge tone="calm">{t("health.paused")}</Badge>;
  const good = x.status === "connected";
  const reasons = x.status === "inconsistent" && x.node_status
    ? x.node_status.filter((on) => on.status !== "connected").map((on) => `${on.node}: ${serverText(on.status_reason) || (known(`health.${on.status}`) ?? on.status)}`)
    : [serverText(x.status_reason)];
  return (
    <>
      <Badge tone={good ? "good" : x.status === "connecting" ? "warn" : "bad"}>{known(`health.${x.status}`) ?? x.status}</Badge>
      {reasons.map((reason) => reason && <small class="why">{reason}</small>)}
    </>
  );
}

export function RuleState({ of: x }: { of: DataRule }) {
  if (!x.enable) return <State of="disabled" tone="calm" />;
  if (x.stopped) return <State of="stopped" tone="bad" />;
  const held = x.action_details.filter((action) => action.status !== "connected");
  if (held.length === 0) return <State of="running" tone="good" />;
  return <Badge tone="warn">{t(held.every(isPaused) ? "data_rule.held_paused" : "data_rule.held")}</Badge>;
}

const shown = {
  rules: ["matched", "passed", "failed.exception", "actions.failed"],
  actions: ["success", "queuing", "failed"],
  sources: ["received", "queuing", "failed"],
} as const;

/** The few counters that a row of a list has room for. */
export function Counted({ kind, id }: { kind: keyof typeof shown; id: string }) {
  const told = useAnswer<Counters>(path`${kind}/${id}/metrics`, 5_000).value?.metrics;
  if (!told) return null;
  // A batch that is tried again and again waits, too.
  const metrics: Counters["metrics"] = { ...told, queuing: (told.queuing ?? 0) + (told.inflight ?? 0) };
  // An MQTT source cannot know what waits at the other broker.
  const names = [...shown[kind]].filter((name) => kind !== "sources" || name in told);
  return (
    <span class="counted">
      {names.map((name) => (
        <span data-counter={name}>
          <small>{t(`counter.${name}`)}</small>{" "}
          {/fail|queuing/.test(name) ? <Amount of={metrics[name] ?? 0} tone={name === "queuing" ? "warn" : "bad"} /> : count(metrics[name] ?? 0)}
        </span>
      ))}
      {(metrics.lag_seconds ?? 0) >= 2 && <span><small>{t("counter.lag")}</small> {duration(metrics.lag_seconds ?? 0)}</span>}
      {(metrics.dropped ?? 0) > 0 && <span><small>{t("counter.dropped")}</small> <Amount of={metrics.dropped ?? 0} tone="bad" /></span>}
    </span>
  );
}
