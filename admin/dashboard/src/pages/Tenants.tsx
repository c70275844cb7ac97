// Tenants with their limits and counts: all of them for the head office, and a tenant's own.

import { useEffect, useState } from "preact/hooks";
import { call, CallError, path, withQuery } from "../api";
import { Act, changesIn, type Entered, type Field } from "../parts/Dialog";
import { Amount, Badge, Empty, Failure } from "../parts/Notice";
import { Facts, Table } from "../parts/Table";
import type { Reply } from "../replies";
import { refine, route } from "../route";
import { ownTenant } from "../session";
import { bytes, count, t } from "../texts";
import { useAnswer } from "../useAnswer";

type Tenant = Reply<"GET /mt/ns/{ns}/metrics">;

const pageSize = 50;

const limitFields = (x?: Tenant): Field[] => [
  { name: "max_sessions", label: "tenant.max_sessions", kind: "number", optional: true, value: `${x?.max_sessions ?? ""}`, help: "tenant.limit_help" },
  { name: "messages", label: "tenant.messages_rate", optional: true, value: x?.messages_rate ?? "", placeholder: "1000/s" },
  { name: "bytes", label: "tenant.bytes_rate", optional: true, value: x?.bytes_rate ?? "", placeholder: "1MB/s" },
  { name: "storage", label: "tenant.storage_percent", kind: "number", optional: true, value: x && !x.storage_is_default ? `${x.storage_percent}` : "", help: "tenant.storage_help" },
];

/** A limit that is missing in `entered` stays as it is. */
function setLimits(name: string, entered: Partial<Entered>): Promise<unknown> {
  const limit = (field: string, key: string, ifEmpty = "infinity") => (field in entered ? { [key]: entered[field] || ifEmpty } : undefined);
  return call("PUT", path`mt/ns/${name}/config`, {
    session: limit("max_sessions", "max_sessions"),
    limiter: { tenant: { messages: limit("messages", "rate"), bytes: limit("bytes", "rate") } },
    storage: limit("storage", "percent", "default"),
  });
}

/** A tenant whose limits are refused is removed again, so that the form can be sent once more. */
async function create(entered: Entered): Promise<void> {
  const name = `${entered.name}`;
  await call("POST", path`mt/ns/${name}`);
  try {
    await setLimits(name, entered);
  } catch (problem) {
    if (problem instanceof CallError && problem.status === 400) await call("DELETE", path`mt/ns/${name}`);
    throw problem;
  }
}

function Sessions({ of: x }: { of: Tenant }) {
  if (x.max_sessions == null) return <>{count(x.sessions)}</>;
  const text = `${count(x.sessions)} / ${count(x.max_sessions)}`;
  return x.sessions >= x.max_sessions ? <Badge tone="warn">{text}</Badge> : <>{text}</>;
}

function Stored({ of: x }: { of: Tenant }) {
  const text = bytes(x.stored_bytes);
  return x.disk_share_reached ? <Badge tone="bad">{t("tenant.share_reached", { size: text })}</Badge> : <>{text}</>;
}

const rates = (x: Tenant) => [x.messages_rate, x.bytes_rate].filter(Boolean).join(", ") || t("tenant.no_limit");

/** Loads the statistics whenever the names are loaded. A tenant that was deleted meanwhile is left out. */
function useStatistics(names: string[] | undefined): { rows?: Tenant[]; error?: Error } {
  const [got, set] = useState<{ rows?: Tenant[]; error?: Error }>({});
  useEffect(() => {
    if (!names) return;
    const stop = new AbortController();
    const load = (name: string) => call<Tenant>("GET", path`mt/ns/${name}/metrics`, undefined, stop.signal)
      .then((row) => [row], (problem: Error) => {
        if (problem instanceof CallError && problem.status === 404) return [];
        throw problem;
      });
    Promise.all(names.slice(0, pageSize).map(load)).then((rows) => set({ rows: rows.flat() }), (error: Error) => {
      if (!stop.signal.aborted) set((before) => ({ ...before, error }));
    });
    return () => stop.abort();
  }, [names]);
  return got;
}

export function Tenants() {
  const { query } = route.use();
  const names = useAnswer<string[]>(withQuery("mt/managed_ns_list", { last_ns: query.after, limit: pageSize + 1 }), 10_000);
  const { rows, error } = useStatistics(names.value);
  const problem = names.error ?? error;
  const last = names.value && names.value.length > pageSize ? names.value[pageSize - 1] : undefined;
  const isFirst = names.value?.length === 0 && !query.after;
  return (
    <>
      <p class="lead">{t("tenants.lead")}</p>
      <div class="filters">
        <Act label="tenant.add" done={names.again} act={create}
          text={isFirst ? t("tenant.first_help") : undefined} impact={isFirst ? ["tenant create"] : undefined}
          fields={[{ name: "name", label: "key.name", help: "tenant.name_help" }, ...limitFields()]} />
      </div>
      {problem && <Failure error={problem} again={names.again} />}
      {!rows && !problem && <Empty>{t("wait")}</Empty>}
      {rows?.length === 0 && <Empty>{t(query.after ? "page.end" : "tenants.none")}</Empty>}
      {rows && rows.length > 0 && <Table<Tenant> id={(x) => x.namespace} label="tenants.title" rows={rows} columns={[
        { title: "tenant.name", kind: "wide", cell: (x) => <span class="name">{x.namespace}</span> },
        { title: "tenant.sessions", kind: "number", cell: (x) => <Sessions of={x} /> },
        { title: "tenant.connections", kind: "number", cell: (x) => count(x.connections) },
        { title: "tenant.received", kind: "number", minor: true, cell: (x) => count(x.messages_received) },
        { title: "tenant.sent", kind: "number", minor: true, cell: (x) => count(x.messages_sent) },
        { title: "tenant.stored", kind: "number", cell: (x) => <Stored of={x} /> },
        { title: "tenant.storage_refused", kind: "number", minor: true, cell: (x) => <Amount of={x.storage_refused ?? 0} tone="warn" /> },
        { title: "tenant.rates", minor: true, cell: rates },
        { title: "tenant.refused", kind: "number", cell: (x) => <Amount of={x.connections_refused} tone="warn" /> },
        { title: "", kind: "act", cell: (x) => (
          <>
            <Act label="tenant.limits" quiet title={t("tenant.limits_of", { name: x.namespace })} fields={limitFields(x)}
              act={(entered) => setLimits(x.namespace, changesIn(entered, limitFields(x)))} done={names.again} />
            <Act label="act.delete" quiet danger title={t("people.delete_ask", { name: x.namespace })} text={t("tenant.delete_help")}
              impact={["tenant delete", { name: x.namespace }]} act={() => call("DELETE", path`mt/ns/${x.namespace}`)} done={names.again} />
          </>
        ) },
      ]} />}
      {(query.after || last) && (
        <nav class="pages" aria-label={t("page.label")}>
          <button type="button" disabled={!query.after} onClick={() => refine({})}>{t("page.number", { n: 1 })}</button>
          <button type="button" disabled={!last} onClick={() => refine({ after: last ?? "" })}>{t("page.next")}</button>
        </nav>
      )}
    </>
  );
}

export function OwnTenant() {
  const { value: x, error, again } = useAnswer<Tenant>(path`mt/ns/${ownTenant() ?? ""}/metrics`, 5_000);
  return (
    <>
      {error && <Failure error={error} again={again} />}
      {!x && !error && <Empty>{t("wait")}</Empty>}
      {x && <Facts of={[
        ["tenant.name", x.namespace],
        ["tenant.sessions", <Sessions of={x} />],
        ["tenant.connections", count(x.connections)],
        ["tenant.received", `${count(x.messages_received)} · ${bytes(x.bytes_received)}`],
        ["tenant.sent", `${count(x.messages_sent)} · ${bytes(x.bytes_sent)}`],
        ["tenant.rates", rates(x)],
        ["tenant.refused", count(x.connections_refused)],
        ["tenant.rate_limited", count(x.rate_limited)],
        ["tenant.storage_percent", count(x.storage_percent)],
        ["tenant.stored", <Stored of={x} />],
        ["tenant.retained", count(x.retained_messages)],
        ["tenant.delayed", count(x.delayed_messages)],
        ["tenant.files", bytes(x.file_bytes)],
        ["tenant.storage_refused", count(x.storage_refused ?? 0)],
      ]} />}
    </>
  );
}
