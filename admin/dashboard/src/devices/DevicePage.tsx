// One device: its presence, shadows, jobs and credentials.

import { call, CallError, path } from "../api";
import { Act } from "../parts/Dialog";
import { Empty, Failure } from "../parts/Notice";
import { Facts, pairLines } from "../parts/Table";
import { reasonText } from "../reasons";
import { mayPublish } from "../rights";
import { go, link, refine, route } from "../route";
import { seesPayloads } from "../session";
import { DeviceReadings } from "../streams/Readings";
import { t } from "../texts";
import { useAnswer } from "../useAnswer";
import { Credentials } from "./Credentials";
import { DeviceDialog } from "./DeviceDialog";
import { Executions } from "./Executions";
import { Expiry } from "./Expiry";
import { JobDialog } from "./JobDialog";
import { DialogButton, Heading, Presence, Tabs, timeText } from "./parts";
import { Receipts, SendCommand } from "./Receipts";
import { Shadow } from "./Shadow";
import { Timeline } from "./Timeline";
import type { Device } from "./types";

function DeviceFacts({ of: x }: { of: Device }) {
  const offline = x.status === "offline";
  return (
    <Facts of={[
      ["device.kind", x.kind],
      ["device.group", x.group && <a href={link("devices", "", { group: `${x.group_id}` })}>{x.group}</a>],
      ["tenant.name", x.namespace],
      ["client.connected_at", timeText(x.connected_at)],
      ["client.disconnected_at", offline ? timeText(x.disconnected_at) : undefined],
      ["node.reason", offline ? reasonText(x.disconnect_reason) : undefined],
      ["client.address", x.address],
      ["device_certificate.expires", x.certificate && <Expiry at={x.certificate.expires_at} />],
      ["device_certificate.issuer", x.certificate?.issuer],
      ["device_certificate.serial", x.certificate?.serial],
      ["client.title", x.status === "never" ? undefined : <a href={link("client", x.name)}>{t("device.session")}</a>],
      ["device.gateway", x.gateway && <a href={link("device", x.gateway)}>{x.gateway}</a>],
      ["client.attributes", pairLines(Object.entries(x.attributes ?? {}))],
      ["device.created", timeText(x.created_at)],
    ]} />
  );
}

function DeviceButtons({ of: x, done }: { of: Device; done: () => void }) {
  const at = path`devices/${x.name}`;
  return (
    <>
      <DialogButton label="act.edit" dialog={(close) => <DeviceDialog of={x} done={done} close={close} />} />
      <DialogButton label="job.add" dialog={(close) => <JobDialog target={{ devices: [x.name] }} close={close} />} />
      <Act key={`${x.enabled}`} label={x.enabled ? "act.disable" : "act.enable"} title={x.name} text={x.enabled && t("device.disable_help")}
        impact={x.enabled ? ["device disable", { name: x.name }] : undefined} act={() => call("PUT", at, { enabled: !x.enabled })} done={done} />
      <Act label="act.delete" danger title={t("people.delete_ask", { name: x.name })} text={t("device.delete_help")}
        impact={["device delete", { name: x.name }]} act={() => call("DELETE", at)} done={() => go(link("devices"))} />
    </>
  );
}

export function DevicePage() {
  const { subject: name, query } = route.use();
  const { value, error, again } = useAnswer<Device>(path`devices/${name}`, 2_000);
  const unknown = error instanceof CallError && error.status === 404;
  const device = unknown ? undefined : value;
  const tab = ["timeline", "readings", "commands", "jobs", "credentials"].find((x) => x === query.tab) ?? "";
  return (
    <>
      <Heading list="devices" name={name} state={device && <Presence of={device} />}>
        {device && <DeviceButtons of={device} done={again} />}
      </Heading>
      {unknown && <Empty>{t("device.unknown")}</Empty>}
      {error && !unknown && <Failure error={error} again={again} />}
      {!value && !error && <Empty>{t("wait")}</Empty>}
      {device && (
        <>
          <DeviceFacts of={device} />
          <Tabs current={tab} choose={(next) => refine({ tab: next })}
            of={[["", t("shadow.title")], ["timeline", t("timeline.title")], ["readings", t("readings.title")],
              ["commands", t("receipts.title")], ["jobs", t("jobs.title")], ["credentials", t("credentials.title")]]} />
          <div role="tabpanel">
            {tab === "" && (seesPayloads() ? <Shadow device={name} /> : <Empty>{t("shadow.hidden")}</Empty>)}
            {tab === "timeline" && <Timeline device={name} />}
            {tab === "readings" && <DeviceReadings device={name} tenant={device.namespace ?? ""} />}
            {tab === "commands" && <>{mayPublish() && <p><SendCommand device={name} /></p>}<Receipts device={name} /></>}
            {tab === "jobs" && <Executions of={path`devices/${name}/jobs`} by="job" />}
            {tab === "credentials" && <Credentials of={device} done={again} />}
          </div>
        </>
      )}
    </>
  );
}
