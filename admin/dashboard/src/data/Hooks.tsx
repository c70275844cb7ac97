// Hook servers: their status, their hooks and what these have counted.

import { call, path, replace } from "../api";
import { DialogButton } from "../devices/parts";
import { Act } from "../parts/Dialog";
import { Amount, Badge, Empty, Failure } from "../parts/Notice";
import { Table } from "../parts/Table";
import { count, t } from "../texts";
import { useAnswer } from "../useAnswer";
import { HookDialog, type HookServer as Server } from "./HookDialog";
import { Status } from "./Status";

function HookList({ of: x }: { of: Server }) {
  if (x.enable && !x.protocol && x.hooks.length === 0) return <small class="zero">{t("hooks.unknown")}</small>;
  return (
    <>
      {x.hooks.map((hook) => (
        <div key={hook.name}>
          <span class="name">{hook.name}</span> {hook.params.topics.join(", ")}{" "}
          <span class="counted">
            <span><small>{t("hooks.answered")}</small> {count(hook.metrics.succeed)}</span>
            <span><small>{t("counter.backend.errors")}</small> <Amount of={hook.metrics.failed} tone="bad" /></span>
          </span>
        </div>
      ))}
    </>
  );
}

export function Hooks() {
  const { value, error, again } = useAnswer<Server[]>("exhooks", 2_000);
  return (
    <>
      <div class="head">
        <span class="lead">{t("hooks.lead")}</span>
        <span class="actions"><DialogButton label="hooks.add" dialog={(close) => <HookDialog done={again} close={close} />} /></span>
      </div>
      {error && <Failure error={error} again={again} />}
      {value?.length ? (
        <Table<Server> id={(x) => x.name} rows={value} label="hooks.title" columns={[
          { title: "setting.name", cell: (x) => <><span class="name">{x.name}</span><small class="why">{x.url} {x.protocol}</small></> },
          { title: "resource.state", cell: (x) => (x.status === "disabled"
            ? <Badge tone="calm">{t("backend.disabled")}</Badge>
            : <Status of={{ status: x.status, status_reason: x.status_reason, node_status: x.node_status }} />) },
          { title: "hooks.title", kind: "wide", cell: (x) => <HookList of={x} /> },
          { title: "", kind: "act", cell: (x) => (x.from_file ? <small class="zero">{t("resource.of_file")}</small> : (
            <>
              <DialogButton label="act.edit" quiet dialog={(close) => <HookDialog of={x} done={again} close={close} />} />
              <Act label={x.enable ? "act.disable" : "act.enable"} quiet title={x.name} text={x.enable && t("hooks.disable_help")}
                impact={x.enable ? ["backends delete"] : undefined} done={again}
                act={() => replace<Server>(path`exhooks/${x.name}`, (present) => ({ ...present, enable: !x.enable }))} />
              <Act label="act.delete" quiet danger title={t("people.delete_ask", { name: x.name })} text={t("hooks.disable_help")}
                impact={["backends delete"]} act={() => call("DELETE", path`exhooks/${x.name}`)} done={again} />
            </>)) },
        ]} />
      ) : !error && <Empty>{t(value ? "hooks.none" : "wait")}</Empty>}
    </>
  );
}
