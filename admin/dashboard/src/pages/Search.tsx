// Devices, groups, jobs and clients whose names contain a text.

import { withQuery, type Page } from "../api";
import { jobLink } from "../devices/Executions";
import { Presence, timeText } from "../devices/parts";
import { isWithheld, Panel } from "../home/Panel";
import { Filters } from "../parts/List";
import { Empty, Failure, Silent, State } from "../parts/Notice";
import { Table } from "../parts/Table";
import type { Reply } from "../replies";
import { link, route } from "../route";
import { t } from "../texts";
import type { Client } from "../types";
import { useAnswer } from "../useAnswer";

const LIMIT = 20;

function FleetMatches({ of: { devices, groups, jobs } }: { of: Reply<"GET /fleet/search"> }) {
  return (
    <>
      {devices.length > 0 && (
        <Panel title="devices.title">
          <Table id={(x) => x.name} rows={devices} label="devices.title" columns={[
            { title: "key.name", kind: "wide",
              cell: (x) => <a class="name" href={link("device", x.name)}>{x.name}</a> },
            { title: "client.state", cell: (x) => <Presence of={x} /> },
            { title: "client.since", kind: "number",
              cell: (x) => timeText(x.status === "online" ? x.connected_at : x.disconnected_at) },
            { title: "device.kind", cell: (x) => x.kind },
            { title: "device.group", cell: (x) => x.group },
          ]} />
        </Panel>
      )}
      {groups.length > 0 && (
        <Panel title="tree.label">
          <Table id={(x) => `${x.id}`} rows={groups} label="tree.label" columns={[
            { title: "device_group.path", kind: "wide",
              cell: (x) => <a href={link("devices", "", { group: `${x.id}` })}>{x.path}</a> },
          ]} />
        </Panel>
      )}
      {jobs.length > 0 && (
        <Panel title="jobs.title">
          <Table id={(x) => `${x.namespace} ${x.id}`} rows={jobs} label="jobs.title" columns={[
            { title: "job.title", kind: "wide",
              cell: (x) => <a class="name" href={jobLink(x.id, x.namespace)}>{x.id}</a> },
            { title: "client.state", cell: (x) => <State of={x.status} tone="calm" /> },
            { title: "key.description",
              cell: (x) => [x.namespace, x.description].filter(Boolean).join(" · ") },
          ]} />
        </Panel>
      )}
    </>
  );
}

function Matches({ text }: { text: string }) {
  const fleet = useAnswer<Reply<"GET /fleet/search">>(
    withQuery("fleet/search", { text, limit: LIMIT }));
  const sessions = useAnswer<Page<Client>>(
    withQuery("clients", { like_clientid: text, limit: LIMIT }));
  const { devices = [], groups = [], jobs = [] } = fleet.value ?? {};
  // A device's page links to its session.
  const clients = (sessions.value?.data ?? [])
    .filter((x) => !devices.some(({ name }) => name === x.clientid));
  const answers = [fleet, sessions];
  const isDone = answers.every((x) => x.value || x.error);
  const most = Math.max(...[devices, groups, jobs, clients].map((x) => x.length));
  return (
    <>
      {answers.map(({ error, again }) => (
        error && !isWithheld(error) && <Failure error={error} again={again} />))}
      <Silent nodes={sessions.value?.meta.missing} />
      {fleet.value && <FleetMatches of={fleet.value} />}
      {clients.length > 0 && (fleet.value || fleet.error) && (
        <Panel title="clients.title" to={link("clients", "", { like_clientid: text })}>
          <Table id={(x) => x.clientid} rows={clients} label="clients.title" columns={[
            { title: "key.name", kind: "wide",
              cell: (x) => <a class="name" href={link("client", x.clientid)}>{x.clientid}</a> },
            { title: "client.state", cell: (x) => (x.connected
              ? <State of="online" tone="good" /> : <State of="offline" tone="calm" />) },
          ]} />
        </Panel>
      )}
      {!isDone && <Empty>{t("wait")}</Empty>}
      {isDone && most === 0 && <Empty>{t("filter.none")}</Empty>}
      {most >= LIMIT && <p class="count">{t("search.more", { n: LIMIT })}</p>}
      {fleet.value?.devices_complete === false && <p class="count">{t("search.partial")}</p>}
    </>
  );
}

export function Search() {
  const text = route.use().query.text?.trim() ?? "";
  return (
    <>
      <Filters of={[{ name: "text", label: "search.text" }]} />
      {text !== "" && <Matches key={text} text={text} />}
    </>
  );
}
