// Shows the state of a node, of its disk, its replicas and its links.

import { Badge, State, type Tone } from "../parts/Notice";
import { AlarmMessage } from "../parts/Problem";
import { bytes, duration, t } from "../texts";
import type { Problem, Replica } from "./types";
import type { ClusterView, NodeView } from "./useCluster";

/** Nodes report once a second, so a smaller lag cannot be measured. */
const LAG_MIN_MS = 3_000;

const lags = (x: Replica) => x.up && x.late_ms >= LAG_MIN_MS;

/** What is special about the node, the worst first. Each word has a text `state.WORD`. */
function conditions(of: NodeView): [word: string, tone: Tone][] {
  if (!of.answers) return [[of.member?.up ? "no_answer" : "down", "bad"]];
  const disk = of.member?.disk;
  const space = of.stats.disk_space;
  const alarm = (name: string) => of.alarms.some((x) => x.name === name);
  const all: [applies: boolean | undefined, word: string, tone: Tone][] = [
    [disk?.state === "failed", "disk_failed", "bad"],
    [disk?.state === "full" || space === "full", "disk_full", "bad"],
    [disk?.state === "stalled", "disk_stalled", "bad"],
    [disk?.suspended, "suspended", "bad"],
    [disk?.state === "slow", "disk_slow", "warn"],
    [space === "low", "disk_low", "warn"],
    [alarm("overload"), "overloaded", "warn"],
    [alarm("memory"), "memory_high", "warn"],
    [of.replicas.some((x) => lags(x.replica)), "lagging", "warn"],
    [of.replicas.some((x) => !x.replica.voter), "joining", "calm"],
    [of.member?.leaving, "leaving", "warn"],
    [of.drain?.active, of.drain?.process === "drain" ? "draining" : "rebalancing", "warn"],
    [of.drain?.state === "drained", "drained", "warn"],
  ];
  return all.filter(([applies]) => applies).map(([, word, tone]) => [word, tone]);
}

/** The tone of the node's worst condition; undefined if it has none. */
export const toneOf = (of: NodeView): Tone | undefined => conditions(of)[0]?.[1];

export function NodeState({ of }: { of: NodeView }) {
  const all = conditions(of);
  return (
    <span class="states">
      {all.length === 0 && <State of="running" tone="good" />}
      {all.map(([word, tone]) => <State key={word} of={word} tone={tone} />)}
    </span>
  );
}

export function DiskSpace({ of: { stats } }: { of: NodeView }) {
  const { disk_total: total, disk_free: free, disk_space: level } = stats;
  if (total === undefined || free === undefined) return null;
  return (
    <span class="space">
      <meter class={level} max={total} value={total - free} aria-label={t("node.disk_used")} />
      {t("node.disk_free", { free: bytes(free), total: bytes(total) })}
    </span>
  );
}

/** The lag of the replica that is furthest behind. */
export function Lag({ of }: { of: Replica[] }) {
  const live = of.filter((x) => x.up);
  if (live.length === 0) return null;
  const [worst] = live.filter(lags).sort((a, b) => b.late_ms - a.late_ms);
  if (worst)
    return <Badge tone="warn">{t("replica.lag_of", { time: duration(worst.late_ms / 1000), n: worst.behind })}</Badge>;
  return live.every((x) => x.follows)
    ? <span class="zero">{t("replica.in_sync")}</span>
    : <Badge tone="warn">{t("replica.not_following")}</Badge>;
}

/** How many of the other nodes this one hears. */
export function Links({ of: { member }, view }: { of: NodeView; view: ClusterView }) {
  if (!member?.up) return null;
  const total = (view.status?.nodes.length ?? 1) - 1;
  const text = t("node.part", { n: member.hears.length, total });
  return member.hears.length < total ? <Badge tone="warn">{text}</Badge> : <>{text}</>;
}

export const leaderCount = (of: NodeView): number => of.replicas.filter((x) => x.shard.leader === of.name).length;

export function Problems({ of }: { of: Problem[] }) {
  return <>{of.map((x) => <div key={x.name} class="notice bad problem" role="status"><AlarmMessage of={x} /></div>)}</>;
}
