import { Empty, Failure, State } from "../parts/Notice";
import { Table } from "../parts/Table";
import { bytes, count, duration, t } from "../texts";
import type { Node } from "../types";
import { useAnswer } from "../useAnswer";

const size = (value?: number | string) => (typeof value === "number" ? bytes(value) : value ?? "");

export function Nodes() {
  const { value, error, again } = useAnswer<Node[]>("nodes", 5_000);
  return (
    <>
      {error && <Failure error={error} again={again} />}
      {!value && !error && <Empty>{t("wait")}</Empty>}
      {value && <Table<Node> id={(x) => x.node} label="nodes.title" rows={value} columns={[
        { title: "node.name", kind: "wide", cell: (x) => <span class="name">{x.node}</span> },
        { title: "node.state", cell: (x) => <State of={x.node_status} tone={x.node_status === "running" ? "good" : "bad"} /> },
        value.some((x) => x.reason) && { title: "node.reason", cell: (x) => x.reason ?? "" },
        { title: "node.clients", kind: "number", cell: (x) => (x.live_connections === undefined ? "" : count(x.live_connections)) },
        { title: "node.process", kind: "number", cell: (x) => size(x.process_used) },
        { title: "node.memory", minor: true, kind: "number", cell: (x) => [size(x.memory_used), size(x.memory_total)].filter(Boolean).join(" / ") },
        { title: "node.load", kind: "number", minor: true, cell: (x) => [x.load1, x.load5, x.load15].map((y) => y?.toFixed(2)).join(" ") },
        // Milliseconds, as with EMQX.
        { title: "node.uptime", kind: "number", cell: (x) => (x.uptime === undefined ? "" : duration(x.uptime / 1000)) },
        { title: "node.version", minor: true, cell: (x) => x.version ?? "" },
      ]} />}
    </>
  );
}
