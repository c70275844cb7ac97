// Starts and cancels drains and rebalances, and shows their progress.

import { call, path } from "../api";
import { serverText } from "../messages";
import { Act, type Entered, type Field } from "../parts/Dialog";
import { say } from "../parts/Notice";
import type { Reply } from "../replies";
import { link } from "../route";
import { known, t } from "../texts";
import type { Drain } from "./types";
import type { NodeView } from "./useCluster";

const fields: Field[] = [
  { name: "rate", label: "drain.rate", kind: "number", optional: true, help: "drain.rate_help" },
  { name: "server_reference", label: "drain.reference", optional: true, help: "drain.reference_help",
    placeholder: "mqtt.example.com:1883" },
];

/** An empty field is left out, so that the broker uses its default. */
const bodyOf = ({ rate, server_reference }: Entered) => ({
  rate: rate === "" ? undefined : Number(rate),
  server_reference: server_reference || undefined,
});

/** Whether the node refuses clients because of a drain. */
const isClosed = (of?: Drain) => of?.process === "drain" && (of.active || of.state === "drained");

export function StartDrain({ of, quiet, done }: { of: NodeView; quiet?: boolean; done: () => void }) {
  if (!of.member || !of.answers || isClosed(of.drain)) return null;
  return (
    <Act label="drain.start" danger quiet={quiet} title={t("drain.ask", { node: of.name })} text={t("drain.help")}
      impact={["cluster drain", { name: of.name }]} fields={fields} act={(entered) => call("POST", path`cluster/${of.name}/drain`, bodyOf(entered))} done={done} />
  );
}

/** Starts a rebalance, or stops the one that is running. */
export function Rebalance({ nodes, done }: { nodes: NodeView[]; done: () => void }) {
  if (nodes.some((x) => x.drain?.process === "rebalance" && x.drain.active))
    return (
      <Act key="stop" label="rebalance.stop" title={t("rebalance.stop_ask")} text={t("drain.stop_help")}
        act={() => call("DELETE", "cluster/rebalance")} done={done} />
    );
  const start = async (entered: Entered) => {
    const started = await call<Reply<"POST /cluster/rebalance">>("POST", "cluster/rebalance", bodyOf(entered));
    if (!started.active) say(t("rebalance.needless"));
  };
  return (
    <Act key="start" label="rebalance.start" title={t("rebalance.ask")} text={t("rebalance.help")} fields={fields}
      impact={["cluster rebalance"]} act={start} done={done} />
  );
}

function describe(of: Drain): string {
  const values = { moved: of.moved, remaining: of.remaining, rate: of.current_rate };
  if (of.state !== "drained") return known(`drain.state.${of.state}`, values) ?? serverText(of.text);
  // The broker's sentence names what would lose its quorum.
  return of.safe_to_stop ? t("drain.safe", values) : `${t("drain.unsafe")} (${serverText(of.text)})`;
}

export function DrainProgress({ nodes, done }: { nodes: NodeView[]; done: () => void }) {
  const drains = nodes.flatMap((x) => x.drain ?? []);
  if (drains.length === 0) return null;
  return (
    <ul class="tasks">
      {drains.map((x) => (
        <li key={x.node} class={x.state !== "drained" ? "" : x.safe_to_stop && !x.restart_problems?.length ? "good" : "bad"}>
          <a href={link("node", x.node)}>{t(x.process === "rebalance" ? "rebalance.of" : "drain.of", { node: x.node })}</a>
          {x.active && <progress max={100} value={x.percent} aria-label={t("drain.progress")} />}
          <span>{describe(x)}</span>
          {x.restart_problems?.map((why) => <span key={why} class="why">{t("drain.no_restart", { why })}</span>)}
          {isClosed(x) && (
            <Act label={x.active ? "drain.stop" : "drain.reopen"} title={t("drain.stop_ask", { node: x.node })}
              text={t("drain.stop_help")} act={() => call("DELETE", path`cluster/${x.node}/drain`)} done={done} />
          )}
        </li>
      ))}
    </ul>
  );
}
