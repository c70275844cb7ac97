// Lists the backups with their progress, and starts, cancels and deletes them.

import { call, path, withQuery } from "../api";
import { serverText } from "../messages";
import { Act, type Field } from "../parts/Dialog";
import type { Preview } from "../parts/Impact";
import { Empty, Failure, State } from "../parts/Notice";
import { Table } from "../parts/Table";
import type { Reply } from "../replies";
import { bytes, clock, moment, t } from "../texts";
import { useAnswer } from "../useAnswer";
import type { Backup } from "./types";
import { POLL_MS, type ClusterView } from "./useCluster";

function Progress({ of }: { of: Backup }) {
  if (of.state === "running") return <progress max={100} value={of.percent} aria-label={t("drain.progress")} />;
  return <State of={of.state} tone={of.state === "done" ? "good" : "bad"} />;
}

function size(of: Backup): string {
  if (of.state === "running") return `${bytes(of.bytes_done)} / ${bytes(of.bytes_total)}`;
  return of.state === "done" ? bytes(of.bytes_total) : "";
}

export function Backups({ view }: { view: ClusterView }) {
  const { value, error, again } = useAnswer<Reply<"GET /backups">>("backups", POLL_MS);
  const clustered = view.status !== undefined;
  const fields: Field[] = [{ name: "name", label: "key.name", optional: true, help: "backup.name_help" }];
  if (clustered)
    fields.push({ name: "node", label: "backup.node", value: view.self,
      options: view.nodes.filter((x) => x.answers).map((x) => [x.name, x.name]) });
  const sizeOf = (x: Backup): Preview => ["backups delete", { name: x.name, node: x.node }];
  const remove = (x: Backup) => call("DELETE", withQuery(path`backups/${x.name}`, { node: x.node }));
  return (
    <section>
      <div class="head">
        <h2>{t("backups.title")}</h2>
        <span class="actions">
          <Act label="backup.start" title={t("backup.ask")} text={t("backup.help")} fields={fields}
            act={({ name, node }) => call("POST", "backups", { name: name || undefined, node })} done={again} />
        </span>
      </div>
      {error && <Failure error={error} again={again} />}
      {!value && !error && <Empty>{t("wait")}</Empty>}
      {view.nodes.filter((x) => !x.answers).map((x) => (
        <p key={x.name} class="help">{t("backups.missing", { node: x.name })}</p>
      ))}
      {value?.data.length === 0 && <Empty>{t("backups.none")}</Empty>}
      {value && value.data.length > 0 && (
        <Table<Backup> id={(x) => `${x.node} ${x.backup}`} label="backups.title" rows={value.data} columns={[
          { title: "backup.directory", kind: "wide", cell: (x) => (
            <><code>{x.backup}</code>{x.error && <small class="why">{serverText(x.error)}</small>}</>) },
          clustered && { title: "node.name", cell: (x) => x.node },
          { title: "node.state", cell: (x) => <Progress of={x} /> },
          { title: "message.size", kind: "number", cell: size },
          { title: "backup.started", kind: "number", cell: (x) => clock(moment(x.started_at) ?? 0) },
          { title: "", kind: "act", cell: (x) => x.deletable && (x.state === "running"
            ? <Act key="stop" label="backup.stop" quiet danger title={t("backup.stop_ask", { name: x.name })}
              impact={sizeOf(x)} text={t("backup.stop_help")} act={() => remove(x)} done={again} />
            : <Act key="delete" label="act.delete" quiet danger title={t("backup.delete_ask", { name: x.name })}
              impact={sizeOf(x)} text={t("backup.delete_help")} act={() => remove(x)} done={again} />) },
        ]} />
      )}
    </section>
  );
}
