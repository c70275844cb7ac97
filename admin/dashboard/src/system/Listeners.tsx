import { useState } from "preact/hooks";
import { call, path } from "../api";
import { DialogButton } from "../devices/parts";
import { Act } from "../parts/Dialog";
import { List } from "../parts/List";
import { Badge, State } from "../parts/Notice";
import { count, t } from "../texts";
import type { Listener } from "../types";
import { EditListener, NewListener } from "./ListenerDialog";

const runsOn = (of: Listener) => of.node_status.filter((x) => x.status.running).length;

function ListenerState({ of }: { of: Listener }) {
  const n = runsOn(of), total = of.node_status.length;
  if (n === 0 || n === total) return <State of={n > 0 ? "running" : "stopped"} tone={n > 0 ? "good" : "bad"} />;
  const nodes = of.node_status.filter((x) => !x.status.running).map((x) => x.node).join(", ");
  return <><Badge tone="warn">{t("listener.partly", { n, total })}</Badge><small class="why">{t("listener.not_on", { nodes })}</small></>;
}

export function Listeners() {
  const [turn, next] = useState(0);
  const again = () => next((x) => x + 1);
  return (
    <List<Listener> id={(x) => x.id} of="listeners" label="listeners.title" none="listeners.none" whole turn={turn}
      actions={<DialogButton label="listener.add" dialog={(close) => <NewListener done={again} close={close} />} />} columns={[
      { title: "listener.name", kind: "wide", cell: (x) => <span class="name">{x.id}</span> },
      { title: "listener.address", cell: (x) => <code>{x.bind}</code> },
      { title: "listener.state", cell: (x) => <ListenerState of={x} /> },
      { title: "listener.clients", kind: "number", cell: (x) => count(x.status.current_connections ?? 0) },
      { title: "listener.most", kind: "number", minor: true, cell: (x) => (
        typeof x.status.max_connections === "number" ? count(x.status.max_connections) : "∞") },
      { title: "", kind: "act", cell: (x) => (
        <>
          <DialogButton label="act.edit" quiet dialog={(close) => <EditListener id={x.id} done={again} close={close} />} />
          {runsOn(x) > 0
            && <Act label="act.stop" quiet danger title={t("listener.stop_ask", { id: x.id })} text={t("listener.stop_help")}
              impact={["listeners stop", { id: x.id }]} act={() => call("POST", path`listeners/${x.id}/stop`)} done={again} />}
          {!x.status.running
            && <Act label="act.start" quiet title={t("listener.start_ask", { id: x.id })}
              act={() => call("POST", path`listeners/${x.id}/start`)} done={again} />}
          <Act label="act.delete" quiet danger title={t("people.delete_ask", { name: x.id })} text={t("listener.stop_help")}
            impact={["listeners stop", { id: x.id }]} act={() => call("DELETE", path`listeners/${x.id}`)} done={again} />
        </>
      ) },
    ]} />
  );
}
