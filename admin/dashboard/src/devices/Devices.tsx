// The tree of groups beside the devices of the selected group.

import { useEffect, useState } from "preact/hooks";
import { call, path, withQuery } from "../api";
import { Act, Dialog } from "../parts/Dialog";
import { Filters } from "../parts/List";
import type { Column } from "../parts/Table";
import { useTenantField } from "../parts/tenantField";
import { go, link, refine, route } from "../route";
import { mayChange } from "../session";
import { count, t } from "../texts";
import { useAnswer, type Answer } from "../useAnswer";
import { CursorList } from "./CursorList";
import { DeviceDialog } from "./DeviceDialog";
import { EXPIRING, Expiry } from "./Expiry";
import { GroupTree, useLevel } from "./GroupTree";
import { JobDialog } from "./JobDialog";
import { DialogButton, DownloadButton, kindOptions, pairsText, Presence, SecretNotice, timeText, useKinds, type NewSecret } from "./parts";
import type { Device, Group, TreeLevel } from "./types";

const columns: Column<Device>[] = [
  { title: "key.name", kind: "wide", cell: (x) => (
    <>
      <a class="name" href={link("device", x.name)}>{x.name}</a>
      <small class="detail" title={pairsText(x.attributes)}>{pairsText(x.attributes)}</small>
    </>) },
  { title: "client.state", cell: (x) => <Presence of={x} /> },
  { title: "client.since", kind: "number", cell: (x) => timeText(x.status === "online" ? x.connected_at : x.disconnected_at) },
  { title: "device.kind", cell: (x) => <span class="cut" title={x.kind}>{x.kind}</span> },
  { title: "device.group", cell: (x) => x.group && <span class="cut path" title={x.group}><bdi>{x.group}</bdi></span> },
];
const expiryColumn: Column<Device> =
  { title: "device_certificate.expires", cell: (x) => x.certificate && <Expiry at={x.certificate.expires_at} /> };

const filterBy = (name: string, value: string) => refine({ ...route.get().query, [name]: value });

/** The counts of the selected group and kind. Each is also the filter for its status. */
function Summary({ roots }: { roots: Answer<TreeLevel> }) {
  const { query } = route.use();
  const ofGroup = useLevel(query.group || undefined);
  const { value, error } = query.group ? ofGroup : roots;
  const counts = error ? undefined : value?.counts;
  return (
    <div class="summary">
      {(["total", "online", "offline", "missing", "never"] as const).map((name) => {
        const status = name === "total" ? "" : name;
        return (
          <button type="button" name={name} aria-pressed={status === (query.status ?? "")} onClick={() => filterBy("status", status)}>
            <small>{t(name === "total" ? "filter.all" : `state.${name}`)}</small> <b>{counts ? count(counts[name]) : "–"}</b>
          </button>
        );
      })}
    </div>
  );
}

function Search() {
  const { query } = route.use();
  const kinds = useKinds().value;
  return (
    <>
      {kinds?.data.length === 0 && <p class="notice"><a href={link("device-kinds")}>{t("devices.no_kinds")}</a></p>}
      <Filters of={[
        { name: "name", label: "devices.prefix" },
        { name: "enabled", label: "device.login", options: [["true", "state.enabled"], ["false", "state.disabled"]] },
      ]}>
        <label>
          <span>{t("device.kind")}</span>
          <select name="kind" value={query.kind ?? ""} onChange={(event) => filterBy("kind", event.currentTarget.value)}>
            <option value="">{t("filter.all")}</option>
            {kindOptions(kinds).map(([name]) => <option key={name} value={name}>{name}</option>)}
          </select>
        </label>
        <Condition applied={query.where ?? ""} />
      </Filters>
    </>
  );
}

/** A condition is applied with Enter, because half of one is an error, and a search is costly. */
function Condition({ applied }: { applied: string }) {
  const [typed, type] = useState(applied);
  useEffect(() => type(applied), [applied]);
  return (
    <label class="wide">
      <span>{t("devices.where")}</span>
      <input name="where" value={typed} autocomplete="off" spellcheck={false} placeholder="reported.firmware != '2.4'"
        onInput={(event) => type(event.currentTarget.value)} onChange={(event) => filterBy("where", event.currentTarget.value)} />
    </label>
  );
}

function NewGroup({ parent, done, close }: { parent?: Group; done: () => void; close: () => void }) {
  const tenantField = useTenantField("@head-office");
  return (
    <Dialog title={t("device_group.add")} button={t("act.add")} close={close} fields={[
      { name: "path", label: "device_group.path", value: parent ? `${parent.path}/` : "", placeholder: "east/outlet-17", help: "device_group.path_help" },
      ...(parent?.namespace ? [] : tenantField),
    ]} act={(entered) => call("POST", "device_groups", { path: entered.path, namespace: entered.namespace || undefined }).then(done)} />
  );
}

function GroupButtons({ of, done }: { of: Group; done: () => void }) {
  const at = path`device_groups/${`${of.id}`}`;
  return (
    <>
      <Act label="device_group.change" quiet fields={[
        { name: "name", label: "key.name", value: of.name },
        { name: "parent", label: "device_group.parent", optional: true, value: of.path.split("/").slice(0, -1).join("/") },
      ]} act={(entered) => call("PUT", at, { ...entered, version: of.version })} done={() => {
          // The address may name the group by its old path.
          filterBy("group", `${of.id}`);
          done();
        }} />
      <Act label="act.delete" quiet danger title={t("people.delete_ask", { name: of.path })} text={t("device_group.delete_help")}
        impact={["device-group delete", { group: `${of.id}` }]} act={() => call("DELETE", at)} done={() => {
          go(link("devices"));
          done();
        }} />
    </>
  );
}

export function Devices() {
  const { query } = route.use();
  const { group: asked, kind, status, enabled, name, where } = query;
  const answer = useAnswer<Group>(asked ? path`device_groups/${asked}` : undefined, 10_000);
  const group = asked && !answer.error ? answer.value : undefined;
  // Until the selected group is loaded, `group` is still the previous one.
  const current = group && (`${group.id}` === asked || group.path === asked) ? group : undefined;
  const roots = useLevel("");
  const [secret, showSecret] = useState<NewSecret>();
  const [changes, countChange] = useState(0);
  const changed = () => {
    countChange((n) => n + 1);
    answer.again();
    roots.again();
  };
  const filters = { group: asked, kind, status, enabled, name, where };
  const isAboutCertificates = where?.includes("certificate_");
  return (
    <div class="split">
      <GroupTree key={changes} roots={roots.value} selected={group?.path ?? ""} />
      <div>
        <div class="head">
          <h2>{asked ? current?.path : t("devices.all")}</h2>
          {current && <GroupButtons key={current.id} of={current} done={changed} />}
          <span class="actions">
            <DialogButton label="device.add" dialog={(close) => (
              <DeviceDialog group={current?.path} close={close} done={(made) => {
                showSecret(made);
                changed();
              }} />)} />
            <DialogButton label="device_group.add" dialog={(close) => <NewGroup parent={current} done={changed} close={close} />} />
            {(["job.add", "job.add_desired"] as const).map((label) => (
              <DialogButton key={label} label={label} dialog={(close) => (
                <JobDialog target={{ group: current?.path ?? asked, kind, where }} close={close}
                  filters={status || enabled || name ? filters : undefined}
                  setsDesired={label === "job.add_desired"} />)} />
            ))}
            {isAboutCertificates && (
              <DialogButton label="device_certificate.renew" dialog={(close) => (
                <JobDialog target={{ group: current?.path ?? asked, kind, where }} close={close}
                  filters={status || enabled || name ? filters : undefined} renews />)} />
            )}
            <button type="button" aria-pressed={where === EXPIRING}
              onClick={() => filterBy("where", where === EXPIRING ? "" : EXPIRING)}>{t("device_certificate.expiring")}</button>
            {mayChange() && <button type="button" onClick={() => go(link("device-import"))}>{t("import.start")}</button>}
            <DownloadButton label="act.save" from={withQuery("devices/export", filters)} name="devices.csv" />
          </span>
        </div>
        <SecretNotice of={secret} close={() => showSecret(undefined)} />
        <Summary key={`summary ${changes}`} roots={roots} />
        <Search />
        <CursorList<Device> key={`list ${changes}`} of={withQuery("devices", filters)} id={(x) => x.name} label="devices.title"
          columns={isAboutCertificates ? [...columns, expiryColumn] : columns}
          none={Object.values(filters).some(Boolean) ? "filter.none" : "devices.none"} every={where ? 0 : 10_000} />
      </div>
    </div>
  );
}
