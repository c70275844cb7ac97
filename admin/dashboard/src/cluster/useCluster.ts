// Polls everything that is known about the nodes, and joins it by node.

import type { Page } from "../api";
import type { Reply } from "../replies";
import type { Alarm, Node } from "../types";
import { useAnswer } from "../useAnswer";
import type { ClusterStatus, Drain, Member, Replica, Shard } from "./types";

export interface NodeView {
  name: string;
  /** Whether the node answered the last request for its statistics. */
  answers: boolean;
  stats: Node;
  /** Undefined on a single node. */
  member?: Member;
  replicas: { shard: Shard; replica: Replica }[];
  drain?: Drain;
  /** The active alarms that the node itself has raised. */
  alarms: Alarm[];
}

export interface ClusterView {
  /** The node that serves the dashboard. */
  self: string;
  /** Undefined on a single node. */
  status?: ClusterStatus;
  nodes: NodeView[];
}

export const POLL_MS = 2_000;

export function useCluster(): { view?: ClusterView; error?: Error; again: () => void } {
  const cluster = useAnswer<Reply<"GET /cluster">>("cluster", POLL_MS);
  const status = cluster.value?.status;
  const stats = useAnswer<Node[]>("nodes", POLL_MS);
  const drains = useAnswer<Reply<"GET /cluster/drain">>(status && "cluster/drain", POLL_MS / 2);
  // An API key may lack the scope for alarms. The pages work without them.
  const alarms = useAnswer<Page<Alarm>>("alarms?activated=true&limit=1000", 5_000);
  const polled = [cluster, stats, drains];
  const viewOf = (node: Node): NodeView => ({
    name: node.node,
    answers: node.node_status === "running",
    stats: node,
    member: status?.nodes.find((x) => x.node === node.node),
    replicas: (status?.shards ?? []).flatMap((shard) =>
      shard.replicas.filter((x) => x.node === node.node).map((replica) => ({ shard, replica }))),
    drain: drains.value?.nodes.find((x) => x.node === node.node && x.state !== "idle"),
    alarms: alarms.value?.data.filter((x) => x.node === node.node) ?? [],
  });
  return {
    view: cluster.value && stats.value && { self: cluster.value.self, status, nodes: stats.value.map(viewOf) },
    error: polled.find((x) => x.error)?.error,
    again: () => polled.forEach((x) => x.again()),
  };
}
