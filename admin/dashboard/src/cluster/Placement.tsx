// Shows which nodes have the replicas of each shard, and the replicas that are moving.

import { call } from "../api";
import { Act } from "../parts/Dialog";
import { Badge, State } from "../parts/Notice";
import { AlarmMessage } from "../parts/Problem";
import { Table } from "../parts/Table";
import { bytes, t } from "../texts";
import type { ClusterStatus, Member, Move, Shard } from "./types";

function Role({ shard, node, move }: { shard: Shard; node: string; move?: Move }) {
  if (move?.to === node) return <State of="arriving" tone="warn" />;
  if (move?.from.includes(node)) return <State of="retiring" tone="warn" />;
  if (!shard.placed_on.includes(node)) return null;
  const replica = shard.replicas.find((x) => x.node === node);
  if (!replica?.up) return <State of="down" tone="bad" />;
  if (shard.leader === node) return <State of="leader" tone="good" />;
  return <State of={replica.voter ? "follower" : "learner"} tone="calm" />;
}

/** A row for each shard, and a column for each storing node. Nodes of one zone are neighbours. */
function ShardMap({ status: { nodes, shards, placement } }: { status: ClusterStatus }) {
  const storing = nodes.filter((x) => x.role === "storage").sort((a, b) => a.zone.localeCompare(b.zone));
  const heading = (x: Member) => (x.zone ? `${x.node} (${x.zone})` : x.node);
  return (
    <div class="table">
      <table aria-label={t("placement.title")}>
        <thead>
          <tr>
            <th scope="col">{t("replica.shard")}</th>
            {storing.map((x) => (
              <th key={x.node} scope="col">{heading(x)}<small class="detail">{t("replicas.title")}: {x.replicas}</small></th>
            ))}
          </tr>
        </thead>
        <tbody>
          {shards.map((shard) => (
            <tr key={shard.shard} class={shard.majority ? undefined : "bad"}>
              <td data-title={t("replica.shard")}>{shard.shard}</td>
              {storing.map((x) => (
                <td key={x.node} data-title={heading(x)}>
                  <Role shard={shard} node={x.node} move={placement.moves.find((move) => move.shard === shard.shard)} />
                </td>
              ))}
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}

export function Placement({ status, done }: { status: ClusterStatus; done: () => void }) {
  const { replicas, settled, moves } = status.placement;
  return (
    <section>
      <div class="head">
        <h2>{t("placement.title")}</h2>
        <span class="actions">
          <Act label="placement.change" text={t("placement.help")} done={done}
            fields={[{ name: "replicas", label: "placement.count", value: `${replicas}`, options: [
              ["3", "3"], ["5", "5"], ["7", "7"], ["0", t("placement.all_nodes")]] }]}
            act={(entered) => call("PUT", "cluster/replicas", { replicas: Number(entered.replicas) })} />
        </span>
      </div>
      <p>
        {moves.length > 0 ? <Badge tone="warn">{t("placement.moving", { n: moves.length })}</Badge>
          : <Badge tone={settled ? "good" : "calm"}>{t(settled ? "placement.settled" : "placement.waiting")}</Badge>}
        {" "}{replicas === 0 ? t("placement.everywhere") : t("placement.replicas", { n: replicas })}
      </p>
      {status.warnings.map((x) => <div key={x.name} class="notice problem" role="status"><AlarmMessage of={x} /></div>)}
      <ShardMap status={status} />
      {moves.length > 0 && (
        <Table<Move> id={(x) => `${x.shard}`} label="placement.moves" rows={moves} columns={[
          { title: "placement.moves", cell: (x) => x.shard },
          { title: "placement.from", cell: (x) => x.from.join(", ") },
          { title: "placement.to", kind: "wide", cell: (x) => x.to },
          { title: "placement.copied", kind: "number", cell: (x) => x.to && bytes(x.bytes) },
        ]} />
      )}
    </section>
  );
}
