// Shows for each zone whether the cluster survives its loss, and sets the zones that lead.

import { call } from "../api";
import { Act } from "../parts/Dialog";
import { Badge } from "../parts/Notice";
import { Table } from "../parts/Table";
import { count, t } from "../texts";
import type { ClusterStatus, Zone } from "./types";

export function Zones({ status, done }: { status: ClusterStatus; done: () => void }) {
  if (status.zones.length === 0) return null;
  return (
    <section>
      <div class="head">
        <h2>{t("zones.title")}</h2>
        <span class="actions">
          <Act label="zones.change" text={t("zones.help")} done={done}
            fields={[{ name: "zones", label: "zones.leaders", value: status.leader_zones, optional: true }]}
            act={(entered) => call("PUT", "cluster/leader_zones", { zones: `${entered.zones}`.trim() })} />
        </span>
      </div>
      <Table<Zone> id={(x) => x.zone} label="zones.title" rows={status.zones} columns={[
        { title: "node.zone", cell: (x) => x.zone || "–" },
        { title: "cluster.nodes", kind: "wide", cell: (x) => x.nodes.join(", ") },
        status.leader_zones !== "" && { title: "zones.rank", kind: "number", cell: (x) => count(x.rank) },
        { title: "node.leaders", kind: "number", cell: (x) => count(x.leaders) },
        { title: "zones.loss", cell: (x) => (x.survives_loss ? <Badge tone="good">{t("zones.survives")}</Badge>
          : <Badge tone="warn">{t("zones.stops", { n: x.dependent_shards })}</Badge>) },
      ]} />
    </section>
  );
}
