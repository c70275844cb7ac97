// The page of one node: its problems, its statistics, its links and its replicas.

import { path } from "../api";
import { serverText } from "../messages";
import { Badge, Empty, Failure, State } from "../parts/Notice";
import { Facts, Table } from "../parts/Table";
import { link, route } from "../route";
import { bytes, count, duration, known, t } from "../texts";
import type { Current } from "../types";
import { useAnswer } from "../useAnswer";
import { DrainProgress, StartDrain } from "./Drains";
import { DiskSpace, Lag, leaderCount, NodeState, Problems } from "./Health";
import type { Channel, Link, Problem } from "./types";
import { POLL_MS, useCluster, type ClusterView, type NodeView } from "./useCluster";

const milliseconds = (us: number) => t("unit.milliseconds", { n: us / 1000 });

/** The setting `http.emqx_memory_format` makes the API return text instead of bytes. */
const memory = (value?: number | string) => (typeof value === "number" ? bytes(value) : value);

/** The cluster's problems that name the node, and the node's own alarms. */
function problemsOf(node: NodeView, view: ClusterView): Problem[] {
  const named = view.status?.problems.filter((x) => x.name.slice(x.name.indexOf(":") + 1) === node.name) ?? [];
  return [...named, ...node.alarms.filter((alarm) => !named.some((x) => x.name === alarm.name))];
}

function Statistics({ of }: { of: NodeView }) {
  const { stats, member } = of;
  const polled = useAnswer<Current>(of.answers ? path`monitor_current/nodes/${of.name}` : undefined, 5_000);
  const rates = of.answers ? polled.value : undefined;
  return (
    <Facts of={[
      ["node.reason", serverText(stats.reason)],
      ["node.clients", stats.live_connections === undefined ? undefined
        : <a href={link("clients", "", { node: of.name })}>{count(stats.live_connections)}</a>],
      ["figure.in", rates && count(rates.received_msg_rate ?? 0)],
      ["figure.out", rates && count(rates.sent_msg_rate ?? 0)],
      ["figure.dropped", rates && count(rates.dropped_msg_rate ?? 0)],
      ["node.process", memory(stats.process_used)],
      ["node.memory", stats.memory_total && `${memory(stats.memory_used)} / ${memory(stats.memory_total)}`],
      ["node.load", stats.load1 === undefined ? undefined
        : [stats.load1, stats.load5, stats.load15].map((x) => x?.toFixed(2)).join(" ")],
      ["node.disk", stats.disk_total && <DiskSpace of={of} />],
      ["node.disk_latency", member?.disk && milliseconds(member.disk.write_latency_us)],
      ["node.directory", member?.disk?.directory],
      ["node.leaders", member && t("node.part", { n: leaderCount(of), total: of.replicas.length })],
      ["node.zone", member?.zone],
      ["node.address", member?.address],
      ["node.uptime", stats.uptime === undefined ? undefined : duration(stats.uptime / 1000)],
      ["node.version", stats.version],
    ]} />
  );
}

function NodeLinks({ name }: { name: string }) {
  const { value, error, again } = useAnswer<Link[]>(path`nodes/${name}/links`, POLL_MS);
  const rows = value?.flatMap((to) => Object.entries(to.channels).map(([kind, channel]) => ({ to, kind, channel })));
  return (
    <>
      <h2>{t("node.links")}</h2>
      {error && <Failure error={error} again={again} />}
      {!rows && !error && <Empty>{t("wait")}</Empty>}
      {rows && <Table<{ to: Link; kind: string; channel: Channel }> id={(x) => `${x.to.node} ${x.kind}`}
        label="node.links" rows={rows} tone={(x) => (x.channel.up ? undefined : "bad")} columns={[
          { title: "link.to", kind: "wide", cell: (x) => <a class="name node" href={link("node", x.to.node)}>{x.to.node}</a> },
          { title: "link.channel", cell: (x) => known(`channel.${x.kind}`) ?? x.kind },
          { title: "node.state", cell: ({ channel }) => (
            <>
              <State of={channel.up ? "connected" : "down"} tone={channel.up ? "good" : "bad"} />
              {!channel.up && channel.last_end && <small class="why">{channel.last_end}</small>}
            </>) },
          { title: "client.address", minor: true, cell: (x) => x.to.address },
          { title: "link.round_trip", kind: "number", cell: (x) => (x.channel.up ? milliseconds(x.channel.round_trip_us) : "") },
          { title: "link.waiting", kind: "number", cell: (x) => bytes(x.channel.waiting_bytes) },
        ]} />}
    </>
  );
}

function Replicas({ of }: { of: NodeView }) {
  return (
    <>
      <h2>{t("replicas.title")}</h2>
      <Table<NodeView["replicas"][number]> id={(x) => `${x.shard.shard}`} label="replicas.title" rows={of.replicas}
        tone={(x) => (x.shard.majority ? undefined : "bad")} columns={[
          { title: "replica.shard", cell: (x) => x.shard.shard },
          { title: "key.role", cell: ({ shard, replica }) => (!replica.up ? <State of="down" tone="bad" />
            : shard.leader === of.name ? <State of="leader" tone="good" />
              : <State of={replica.voter ? "follower" : "learner"} tone="calm" />) },
          { title: "replica.leader", cell: ({ shard }) => (shard.majority ? shard.leader
            : <Badge tone="bad">{t("replica.no_quorum")}</Badge>) },
          { title: "replica.lag", cell: (x) => <Lag of={[x.replica]} /> },
          { title: "replica.term", kind: "number", minor: true, cell: (x) => count(x.shard.term) },
          { title: "replica.applied", kind: "number", minor: true, cell: (x) => count(x.replica.applied) },
        ]} />
    </>
  );
}

export function NodePage() {
  const { subject: name } = route.use();
  const { view, error, again } = useCluster();
  const node = view?.nodes.find((x) => x.name === name);
  return (
    <>
      <div class="head">
        <h1><a href={link("nodes")}>{t("nodes.title")}</a> <span class="name">{name}</span></h1>
        {node && <NodeState of={node} />}
        {node && <span class="actions"><StartDrain of={node} done={again} /></span>}
      </div>
      {error && <Failure error={error} again={again} />}
      {!view && !error && <Empty>{t("wait")}</Empty>}
      {view && !node && <Empty>{t("node.unknown")}</Empty>}
      {view && node && (
        <>
          <Problems of={problemsOf(node, view)} />
          <DrainProgress nodes={[node]} done={again} />
          <Statistics of={node} />
          {node.member && node.answers && <NodeLinks name={name} />}
          {node.replicas.length > 0 && <Replicas of={node} />}
        </>
      )}
    </>
  );
}
