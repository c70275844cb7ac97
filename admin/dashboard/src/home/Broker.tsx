// The broker on the home page: its traffic and its health. A tenant sees only its own traffic,
// and of the cluster only whether it serves.

import { useRef } from "preact/hooks";
import { call, path } from "../api";
import { rates } from "../pages/Overview";
import { Chart } from "../parts/Chart";
import { Badge, Empty, type Tone } from "../parts/Notice";
import { Facts } from "../parts/Table";
import type { Reply } from "../replies";
import { link } from "../route";
import { count, t, type TextKey } from "../texts";
import type { Sample } from "../types";
import { useAnswer } from "../useAnswer";
import { Panel, POLL_MS } from "./Panel";

const SPAN_S = 3_600;

export function Traffic() {
  const answer = useAnswer<Sample[]>(`monitor?latest=${SPAN_S}`, POLL_MS);
  const samples = answer.value ?? [];
  return (
    <Panel title="home.traffic" to={link("overview")} of={answer}>
      {answer.value && samples.length < 2 && <Empty>{t("overview.soon")}</Empty>}
      {samples.length >= 2 && (
        <Chart span={SPAN_S} title={t("chart.messages")}
          at={samples.map((x) => x.time_stamp / 1000)} lines={[
            { label: t("figure.in"), values: rates(samples, "received") },
            { label: t("figure.out"), values: rates(samples, "sent") },
            { label: t("figure.dropped"), values: rates(samples, "dropped") }]} />
      )}
    </Panel>
  );
}

type TenantCounts = Reply<"GET /mt/ns/{ns}/metrics"> & { at: number };

/** The broker keeps no history for a tenant, so the rates are those between two polls. */
export function TenantTraffic({ tenant }: { tenant: string }) {
  const polls = useRef<TenantCounts[]>([]);
  const to = path`mt/ns/${tenant}/metrics`;
  const answer = useAnswer(to, 3_000, async (signal) => {
    const counts = await call<TenantCounts>("GET", to, undefined, signal);
    return polls.current = [{ ...counts, at: Date.now() }, ...polls.current.slice(0, 1)];
  });
  const [now, before] = answer.value ?? [];
  // The sums fall when a node restarts.
  const rate = (of: "messages_received" | "messages_sent") => (
    now && before && now[of] >= before[of]
      ? count(1000 * (now[of] - before[of]) / (now.at - before.at)) : "–");
  return (
    <Panel title="home.traffic" to={link("tenant")} of={answer}>
      {now && <Facts of={[
        ["tenant.connections", count(now.connections)],
        ["tenant.sessions", count(now.sessions)],
        ["figure.in", rate("messages_received")],
        ["figure.out", rate("messages_sent")],
      ]} />}
    </Panel>
  );
}

export function Health() {
  const answer = useAnswer<Reply<"GET /cluster">>("cluster", 5_000);
  const status = answer.value?.status;
  const drains = useAnswer<Reply<"GET /cluster/drain">>(status && "cluster/drain", 5_000).value?.nodes;
  const stateOf = ({ node, up }: { node: string; up: boolean }): [TextKey, Tone] => {
    const drain = drains?.find((x) => x.node === node && x.process === "drain");
    return !up ? ["state.down", "bad"] : drain?.active ? ["state.draining", "warn"]
      : drain?.state === "drained" ? ["state.drained", "warn"] : ["state.running", "good"];
  };
  return (
    <Panel title="nodes.title" to={link("nodes")} of={answer}>
      {answer.value && !status && <Empty>{t("home.single")}</Empty>}
      {status && (
        <div class="card">
          <p>{t("cluster.summary", {
            running: status.nodes.filter((x) => x.up).length, nodes: status.nodes.length,
            served: status.shards.filter((x) => x.majority).length, shards: status.shards.length,
          })}</p>
          <span class="states">
            {status.nodes.map((x) => (
              <a key={x.node} href={link("node", x.node)}>
                <Badge tone={stateOf(x)[1]}>{x.node} · {t(stateOf(x)[0])}</Badge>
              </a>
            ))}
          </span>
        </div>
      )}
    </Panel>
  );
}

export function TenantHealth() {
  const answer = useAnswer("status", POLL_MS,
    async (signal) => (await fetch("status", { signal, cache: "no-store" })).ok);
  return (
    <Panel title="nodes.title" of={answer}>
      {answer.value !== undefined && (answer.value
        ? <p class="well">{t("home.serving")}</p>
        : <p class="notice bad">{t("home.not_serving")}</p>)}
    </Panel>
  );
}
