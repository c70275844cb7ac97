// The devices on the home page: their counts, branches, dark outlets and missing devices.

import { Amount, Empty } from "../parts/Notice";
import { Table } from "../parts/Table";
import { reasonText } from "../reasons";
import type { Reply } from "../replies";
import { link } from "../route";
import { clock, count, moment, t } from "../texts";
import { More, Panel } from "./Panel";

export type Summary = Reply<"GET /fleet/summary">;

const devicesOf = (group: number, status = "") =>
  link("devices", "", { group: `${group}`, status });

function since(time: string | null | undefined): string {
  const at = moment(time);
  return at === undefined ? "" : clock(at, false);
}

export function Counts({ of: { counts } }: { of: Summary }) {
  const tones = { total: "", online: "good", offline: "warn", missing: "bad", never: "" };
  return (
    <div class="tiles">
      {(["total", "online", "offline", "missing", "never"] as const).map((name) => (
        <a key={name} href={link("devices", "", { status: name === "total" ? "" : name })}>
          <small>{t(name === "total" ? "devices.title" : `state.${name}`)}</small>{" "}
          <b class={counts[name] > 0 ? tones[name] : ""}>{count(counts[name])}</b>
        </a>
      ))}
    </div>
  );
}

export function Branches({ of }: { of: Summary }) {
  if (of.branches.length === 0) return null;
  return (
    <Panel title="home.branches" to={link("devices")}>
      <Table id={(x) => `${x.id}`} rows={of.branches} label="home.branches" columns={[
        { title: "home.branch", kind: "wide",
          cell: (x) => <a href={devicesOf(x.id)} title={x.path}>{x.name}</a> },
        { title: "home.online", kind: "number", cell: ({ counts }) => (
          <>
            {count(counts.online)} / {count(counts.total)}{" "}
            <progress max={counts.total} value={counts.online} aria-hidden="true" />
          </>) },
        { title: "home.missing_count", kind: "number", cell: (x) => (
          <a href={devicesOf(x.id, "missing")}><Amount of={x.counts.missing} tone="bad" /></a>) },
        { title: "home.dark", kind: "number",
          cell: (x) => <Amount of={x.dark_outlets} tone="bad" /> },
      ]} />
      <More total={of.branch_count} shown={of.branches.length} />
    </Panel>
  );
}

export function DarkOutlets({ of }: { of: Summary }) {
  if (of.dark_outlets.length === 0) return null;
  return (
    <Panel title="home.dark">
      <Table id={(x) => `${x.id}`} rows={of.dark_outlets} label="home.dark" columns={[
        { title: "home.outlet", kind: "wide", cell: (x) => <a href={devicesOf(x.id)}>{x.path}</a> },
        { title: "home.outage", cell: ({ together = 0, counts }) => (
          together > 1 ? t("home.together", { n: together, total: counts.total })
            : t("home.all_offline", { n: counts.offline })) },
        { title: "alarm.since", kind: "number", cell: (x) => since(x.since) },
      ]} />
      <More total={of.dark_outlet_count} shown={of.dark_outlets.length} />
    </Panel>
  );
}

export function MissingDevices({ of }: { of: Summary }) {
  // The devices of dark outlets are not listed one by one.
  if (of.missing.length === 0 && of.counts.missing > 0) return null;
  return (
    <Panel title="home.missing" to={link("devices", "", { status: "missing" })}>
      {of.missing.length === 0 ? <Empty>{t("home.none_missing")}</Empty> : (
        <Table id={(x) => x.name} rows={of.missing} label="home.missing" columns={[
          { title: "device.title", kind: "wide",
            cell: (x) => <a class="name" href={link("device", x.name)}>{x.name}</a> },
          { title: "node.reason", cell: (x) => reasonText(x.disconnect_reason) },
          { title: "alarm.since", kind: "number", cell: (x) => since(x.disconnected_at) },
        ]} />
      )}
      <More total={of.counts.missing} shown={of.missing.length} />
    </Panel>
  );
}
