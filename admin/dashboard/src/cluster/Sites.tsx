// Shows the sites and the recovery point, and switches to the standby site or promotes it.

import { call } from "../api";
import { serverText } from "../messages";
import { Act } from "../parts/Dialog";
import { Badge, Failure } from "../parts/Notice";
import { Table } from "../parts/Table";
import { clock, duration, moment, t, type TextKey } from "../texts";
import { useAnswer } from "../useAnswer";
import type { Promotion, SiteNode, SiteStatus, Switchover } from "./types";
import { POLL_MS } from "./useCluster";

const ROLES: Record<SiteNode["role"], TextKey> = {
  active: "sites.role.active",
  standby: "sites.role.standby",
  spare: "sites.role.spare",
  edge: "node.edge",
};

const PHASES: Record<Switchover["phase"], TextKey> = {
  preparing: "sites.preparing",
  moving: "sites.moving",
  returning: "sites.returning",
};

const lagText = (ms: number) => (ms < 60_000 ? t("unit.seconds", { n: ms / 1000 }) : duration(ms / 1000));
const timeText = (time: string | null) => (time === null ? "" : clock(moment(time) ?? 0));

function Summary({ of }: { of: SiteStatus }) {
  const active = t("sites.active", { site: of.active_site ?? "" });
  const site = of.standby_site;
  if (of.switch) {
    const { to, phase, shards_moved: moved, shards } = of.switch;
    if (of.switch.shards_stalled > 0) return <p class="notice">{serverText(of.text)}</p>;
    return (
      <p>
        {active} {t(PHASES[phase], { site: to, moved, shards })}{" "}
        <progress max={shards} value={moved} aria-label={t("sites.switch")} />
      </p>
    );
  }
  if (site === null) return <p>{active} {t("sites.no_standby")}</p>;
  if (of.lag_ms === null) return <p class="notice">{active} {t("sites.no_point", { site })}</p>;
  return <p class={of.lag_ms > of.lag_max_ms ? "notice" : ""}>{active} {t("sites.behind", { site, lag: lagText(of.lag_ms) })}</p>;
}

/** Offers to promote the node that serves the dashboard, or says why that is refused. */
function Promote({ done }: { done: () => void }) {
  const { value, error } = useAnswer<Promotion>("sites/promotion", POLL_MS);
  if (error) return <p class="help">{serverText(error.message)}</p>;
  if (!value) return null;
  const { node } = value;
  return (
    <div class="actions">
      <Act label="sites.promote" danger title={t("sites.promote_ask", { node })} done={done}
        text={t("sites.promote_help", { time: timeText(value.recovery_point), age: lagText(value.age_ms) })}
        fields={[{ name: "accept_loss", label: "sites.accept_loss", kind: "check" }]}
        act={(entered) => call("POST", "sites/promotion", { node, accept_loss: entered.accept_loss })} />
    </div>
  );
}

export function Sites() {
  const { value, error, again } = useAnswer<SiteStatus>("sites", POLL_MS);
  if (!value?.active_site) return null;
  const site = value.standby_site;
  const isCutOff = site !== null && value.site === site && !value.nodes.some((x) => x.role === "active" && x.up);
  return (
    <section>
      <div class="head">
        <h2>{t("sites.title")}</h2>
        <span class="actions">
          {site !== null && !value.switch && (
            <Act key="switch" label="sites.switch" danger title={t("sites.switch_ask", { site })} text={t("sites.switch_help")}
              impact={["site switch"]} act={() => call("POST", "sites/switch", { site })} done={again} />
          )}
          {value.switch && value.switch.phase !== "returning" && (
            <Act key="cancel" label="sites.cancel" text={t("sites.cancel_help")} act={() => call("DELETE", "sites/switch")} done={again} />
          )}
        </span>
      </div>
      {error ? <Failure error={error} again={again} /> : <Summary of={value} />}
      <Table<SiteNode> id={(x) => x.node} label="sites.title" rows={value.nodes}
        tone={(x) => (!x.up ? "bad" : (x.lag_ms ?? 0) > value.lag_max_ms ? "warn" : undefined)} columns={[
          { title: "node.name", kind: "wide", cell: (x) => x.node },
          { title: "sites.site", cell: (x) => x.site },
          { title: "sites.role", cell: (x) => t(ROLES[x.role]) },
          { title: "node.state", cell: (x) => <Badge tone={x.up ? "good" : "bad"}>{t(x.up ? "state.running" : "state.missing")}</Badge> },
          { title: "replica.lag", kind: "number", cell: (x) => (x.lag_ms === null ? "" : lagText(x.lag_ms)) },
          { title: "sites.point", minor: true, cell: (x) => timeText(x.recovery_point) },
        ]} />
      {(isCutOff || (value.switch?.shards_stalled ?? 0) > 0) && <Promote done={again} />}
    </section>
  );
}
