// Who changed what, from where.

import { useState } from "preact/hooks";
import { call } from "../api";
import type { Export } from "../csv";
import { List, type Filter } from "../parts/List";
import { Badge, Failure } from "../parts/Notice";
import type { Reply } from "../replies";
import { route } from "../route";
import { clock, count, durationText, known, moment, t } from "../texts";
import type { Change } from "../types";
import { useAnswer } from "../useAnswer";
import { auditAction, decoded } from "./auditAction";

const filters: Filter[] = [
  { name: "kind", label: "audit.kind", options: [
    ["change", "audit.change"], ["tenant_change", "audit.tenant_change"],
    ["command", "audit.command"], ["publish", "audit.publish"],
    ["login", "audit.login"], ["login_failed", "audit.login_failed"],
    ["unauthorized", "audit.unauthorized"], ["forbidden", "audit.forbidden"], ["failed", "audit.failed"],
    ["consume", "audit.consume"]] },
  { name: "who", label: "audit.who" },
  { name: "device", label: "audit.device" },
  { name: "namespace", label: "tenant.name" },
  { name: "path", label: "audit.where" },
  { name: "since", label: "audit.since", time: "first" },
  { name: "until", label: "audit.until", time: "last" },
];

/** A page may have 32 MB, and an entry 64 KB. */
const file: Export<Change> = { name: "audit", from: "audit", pageSize: 400, cells: (x) => ({ action: auditAction(x), ...x }) };

function Action({ of }: { of: Change }) {
  const said = (value: unknown) => (typeof value === "string" ? value : JSON.stringify(value, null, 1));
  const some = [["audit.before", of.before], ["audit.after", of.after], ["audit.targets", (of.topics ?? of.devices)?.join("\n")]] as const;
  const there = some.filter(([, value]) => value !== undefined && value !== null);
  const summary = <>{auditAction(of)}<small class="request">{of.method} {decoded(of.path)} {of.detail}</small></>;
  if (there.length === 0) return summary;
  return (
    <details>
      <summary>{summary}</summary>
      {there.map(([name, value]) => <div><b>{t(name)}</b> <code class="payload">{said(value)}</code></div>)}
    </details>
  );
}

function Verification() {
  const { value } = useAnswer<Reply<"GET /audit/status">>("audit/status", 60_000);
  const [outcome, show] = useState<"running" | number | Error>();
  if (!value) return null;
  const verify = () => {
    show("running");
    call<Reply<"GET /audit/verify">>("GET", "audit/verify").then((x) => show(x.entries), (problem: Error) => show(problem));
  };
  return (
    <>
      <p>
        {t("audit.kept", { time: durationText(value.retention), size: value.frequent_size })}{" "}
        <button type="button" disabled={outcome === "running"} onClick={verify}>{t("audit.verify")}</button>{" "}
        {typeof outcome === "number" && <Badge tone="good">{t("audit.verified", { n: count(outcome) })}</Badge>}
      </p>
      {outcome instanceof Error && <Failure error={outcome} />}
    </>
  );
}

export function Audit() {
  return <><Verification /><Entries /></>;
}

function Entries() {
  // These filters have no index, so a search may read the whole log.
  const { query } = route.use();
  const every = query.path || query.kind ? 60_000 : 5_000;
  return (
    <List<Change> id={(x) => x.id} of="audit" label="audit.title" file={file} none="audit.none" filters={filters} every={every} columns={[
      { title: "audit.at", cell: (x) => {
        const at = moment(x.at);
        return at === undefined ? "" : clock(at);
      } },
      { title: "audit.kind", cell: (x) => `${known(`audit.${x.kind}`) ?? x.kind}${(x.count ?? 1) > 1 ? ` ×${x.count}` : ""}` },
      { title: "audit.who", cell: (x) => <span class="name">{x.who}</span> },
      { title: "tenant.name", minor: true, cell: (x) => x.namespace ?? "" },
      { title: "audit.from", minor: true, cell: (x) => x.from },
      { title: "audit.what", kind: "wide", cell: (x) => <Action of={x} /> },
      { title: "audit.result", kind: "number", cell: (x) => <Badge tone={x.status < 300 ? "good" : "bad"}>{x.status}</Badge> },
    ]} />
  );
}
