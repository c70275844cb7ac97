// The kinds of devices with their counts. All tenants share them, and the head office changes them.

import { call, path } from "../api";
import { Act, Dialog, type Entered } from "../parts/Dialog";
import { Amount, Empty, Failure } from "../parts/Notice";
import { Table } from "../parts/Table";
import { link } from "../route";
import { ownTenant } from "../session";
import { count, durationText, t } from "../texts";
import { useAnswer } from "../useAnswer";
import { parseField } from "./json";
import { DialogButton, useKinds } from "./parts";
import type { DeviceCounts, Kind, TreeLevel } from "./types";

function KindDialog({ of, done, close }: { of?: Kind; done: () => void; close: () => void }) {
  const save = async ({ name, reported, desired, acl, enroll, group, organizational_unit, ...entered }: Entered) => {
    const body = { ...entered, schemas: { reported, desired }, acl: parseField("rules.title", `${acl || "[]"}`),
      enroll: enroll && { group, organizational_unit } };
    await (of ? call("PUT", path`device_kinds/${of.name}`, { ...body, version: of.version }) : call("POST", "device_kinds", { ...body, name }));
    done();
  };
  return (
    <Dialog title={of?.name ?? t("kind.add")} wide button={t("act.keep")} close={close} act={save} fields={[
      ...(of ? [] : [{ name: "name", label: "key.name", placeholder: "atm" } as const]),
      { name: "description", label: "key.description", optional: true, value: of?.description },
      { name: "missing_after", label: "kind.missing_after", optional: true, value: of?.missing_after ?? "", placeholder: "15m", help: "kind.missing_help" },
      { name: "desired", label: "kind.desired_schema", optional: true, value: of?.schemas.desired ?? "", help: "kind.schema_help" },
      { name: "reported", label: "kind.reported_schema", optional: true, value: of?.schemas.reported ?? "" },
      { name: "acl", label: "rules.title", kind: "area", optional: true, value: of?.acl.length ? JSON.stringify(of.acl, null, 2) : "",
        placeholder: '[{"permission": "allow", "action": "publish", "topic": "readings/${clientid}"}]' },
      { name: "secret_hash", label: "kind.secret_hash", value: of?.secret_hash ?? "sha256", options: [["sha256", "SHA-256"], ["sm3", "SM3"]] },
      { name: "signed_login", label: "kind.signed_login", kind: "check", value: of?.signed_login, help: "kind.signed_help" },
      { name: "enroll", label: "kind.enroll", kind: "check", value: Boolean(of?.enroll), help: "kind.enroll_help" },
      { name: "group", label: "kind.enroll_group", optional: true, value: of?.enroll?.group ?? "" },
      { name: "organizational_unit", label: "kind.enroll_unit", optional: true, value: of?.enroll?.organizational_unit ?? "" },
    ]} />
  );
}

export function Kinds() {
  const { value, error, again } = useKinds(10_000);
  const counts = new Map(useAnswer<TreeLevel>("device_counts?depth=1", 10_000).value?.kinds?.map((x) => [x.name, x.counts]));
  const counted = (x: Kind, status: keyof DeviceCounts) => counts.get(x.name)?.[status] ?? 0;
  return (
    <>
      <div class="head">
        <span class="lead">{t("kinds.lead")}</span>
        <span class="actions">
          {!ownTenant() && <DialogButton label="kind.add" dialog={(close) => <KindDialog done={again} close={close} />} />}
        </span>
      </div>
      {error && <Failure error={error} again={again} />}
      {!value && !error && <Empty>{t("wait")}</Empty>}
      {value?.data.length === 0 && <Empty>{t("kinds.none")}</Empty>}
      {value && value.data.length > 0 && <Table<Kind> id={(x) => x.name} label="kinds.title" rows={value.data} columns={[
        { title: "device.kind", kind: "wide", cell: (x) => (
          <><a class="name" href={link("devices", "", { kind: x.name })}>{x.name}</a><small class="why">{x.description}</small></>) },
        { title: "devices.title", kind: "number", cell: (x) => count(counted(x, "total")) },
        { title: "state.online", kind: "number", cell: (x) => count(counted(x, "online")) },
        { title: "state.offline", kind: "number", cell: (x) => <Amount of={counted(x, "offline")} tone="warn" /> },
        { title: "state.missing", kind: "number", cell: (x) => <Amount of={counted(x, "missing")} tone="bad" /> },
        { title: "kind.missing_after", minor: true, cell: (x) => durationText(x.missing_after) },
        !ownTenant() && { title: "", kind: "act", cell: (x) => (
          <>
            <DialogButton label="act.edit" quiet dialog={(close) => <KindDialog of={x} done={again} close={close} />} />
            <Act label="act.delete" quiet danger title={t("people.delete_ask", { name: x.name })}
              impact={["device-kind delete", { name: x.name }]} act={() => call("DELETE", path`device_kinds/${x.name}`)} done={again} />
          </>
        ) },
      ]} />}
    </>
  );
}
