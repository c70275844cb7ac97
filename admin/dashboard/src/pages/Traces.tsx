// The traces of all nodes, which record a client, a topic, an address or a rule in files.

import { useState } from "preact/hooks";
import { call, path } from "../api";
import { DownloadButton } from "../devices/parts";
import { serverText } from "../messages";
import { Act, type Entered, type Field } from "../parts/Dialog";
import { List } from "../parts/List";
import { State } from "../parts/Notice";
import type { RowOf } from "../replies";
import { mayChange } from "../session";
import { bytes, clock, known, t } from "../texts";

type Trace = RowOf<"GET /trace">;

const typeName = (type: string) => known(`trace.type.${type}`) ?? type;

const fields = (): Field[] => [
  { name: "name", label: "key.name", placeholder: "atm-7" },
  { name: "type", label: "resource.type", options: ["clientid", "topic", "ip_address", "ruleid"].map((x) => [x, typeName(x)]) },
  { name: "follows", label: "trace.follows" },
  { name: "minutes", label: "trace.minutes", kind: "number", range: [1, 525_600], value: "10" },
];

const start = ({ name, type, follows, minutes }: Entered) => call("POST", "trace",
  { name, type, [`${type}`]: follows, end_at: new Date(Date.now() + Number(minutes) * 60_000).toISOString() });

function Buttons({ of: { name, status }, done }: { of: Trace; done: () => void }) {
  const at = path`trace/${name}`;
  return (
    <>
      {mayChange() && status !== "waiting" && <DownloadButton label="file.download" quiet from={`${at}/download`} name={`${name}.zip`} />}
      {status === "running" && <Act label="act.stop" quiet title={name} act={() => call("PUT", `${at}/stop`)} done={done} />}
      <Act label="act.delete" quiet danger impact="one" title={t("people.delete_ask", { name })} act={() => call("DELETE", at)} done={done} />
    </>
  );
}

export function Traces() {
  const [turn, next] = useState(0);
  const again = () => next((x) => x + 1);
  return (
    <>
      <p class="lead">{t("traces.lead")}</p>
      <List<Trace> id={(x) => x.name} of="trace" label="traces.title" none="traces.none" whole turn={turn}
        actions={<Act label="trace.add" fields={fields()} act={start} done={again} />} columns={[
          { title: "key.name", cell: (x) => <span class="name">{x.name}</span> },
          { title: "trace.follows", kind: "wide", cell: (x) => <>{typeName(x.type)} <code>{x.follows}</code></> },
          { title: "client.state", cell: (x) => (
            <><State of={x.status} tone={x.status === "running" ? "good" : "calm"} /><small class="why">{serverText(x.ended)}</small></>) },
          { title: "trace.ends", kind: "number", minor: true, cell: (x) => x.end_at && clock(Date.parse(x.end_at)) },
          { title: "message.size", kind: "number", cell: (x) => bytes(x.bytes ?? 0) },
          { title: "", kind: "act", cell: (x) => <Buttons of={x} done={again} /> },
        ]} />
    </>
  );
}
