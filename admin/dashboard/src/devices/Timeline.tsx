// What has happened to one device, the newest event first.

import { path } from "../api";
import { serverText } from "../messages";
import { Badge, Empty, Failure, type Tone } from "../parts/Notice";
import { Table } from "../parts/Table";
import { reasonText } from "../reasons";
import type { Reply, RowOf } from "../replies";
import { refine, route } from "../route";
import { known, t } from "../texts";
import { useAnswer } from "../useAnswer";
import { executionReason } from "./Executions";
import { timeText } from "./parts";
import { receiptReason } from "./Receipts";

type DeviceEvent = RowOf<"GET /devices/{name}/events">;

/** The events of each choice of the filter. */
const views = {
  connections: ["connected", "disconnected", "missing", "login_refused"],
  messages: ["command", "messages_discarded", "session_expired"],
  changes: ["created", "changed", "desired_changed", "job", "certificate"],
} as const;
const viewNames = Object.keys(views) as (keyof typeof views)[];

const badStatuses = ["failed", "rejected", "timed_out", "expired", "discarded"];
const goodStatuses = ["succeeded", "acknowledged"];

function toneOf({ event, status, reason }: DeviceEvent): Tone {
  const state = status?.toLowerCase() ?? "";
  if (["missing", "login_refused", "messages_discarded"].includes(event) || badStatuses.includes(state)) return "bad";
  if (event === "connected" || goodStatuses.includes(state)) return "good";
  return event === "session_expired" || (event === "disconnected" && reason !== "normal") ? "warn" : "calm";
}

/** A detail has a text for its name with its value, or one for its name alone. */
function detailText([name, value]: [string, string]): string {
  if (name === "explanation") return serverText(value);
  return known(`timeline.detail.${name}.${value}`) ?? known(`timeline.detail.${name}`, { value }) ?? `${name} = ${value}`;
}

/** The event with its outcome, such as "command · discarded". */
function eventText({ event, status }: DeviceEvent): string {
  const state = status && (known(`state.${status.toLowerCase()}`) ?? status);
  return [known(`timeline.event.${event}`) ?? event, state].filter(Boolean).join(" · ");
}

function describe({ subject, details }: DeviceEvent): string {
  return [subject, ...Object.entries(details).map(detailText)].filter(Boolean).join(" · ");
}

function explainEvent({ event, status, reason }: DeviceEvent): string {
  if (!reason) return "";
  if (event === "job") return executionReason(status, reason);
  if (event === "command") return receiptReason(reason);
  return known(`timeline.reason.${reason}`) ?? reasonText(reason);
}

export function Timeline({ device }: { device: string }) {
  const { query } = route.use();
  const { value, error, again } = useAnswer<Reply<"GET /devices/{name}/events">>(path`devices/${device}/events`, 2_000);
  const view = viewNames.find((name) => name === query.show);
  const shown: readonly string[] | undefined = view && views[view];
  const rows = value?.data.filter((x) => !shown || shown.includes(x.event));
  return (
    <>
      <div class="filters">
        <label>
          <span>{t("timeline.event")}</span>
          <select name="show" value={view ?? ""} onChange={(change) => refine({ ...query, show: change.currentTarget.value })}>
            <option value="">{t("filter.all")}</option>
            {viewNames.map((name) => <option key={name} value={name}>{t(`timeline.view.${name}`)}</option>)}
          </select>
        </label>
      </div>
      {error && <Failure error={error} again={again} />}
      {!rows && !error && <Empty>{t("wait")}</Empty>}
      {rows?.length === 0 && <Empty>{t("timeline.none")}</Empty>}
      {rows && rows.length > 0 && (
        <Table<DeviceEvent> rows={rows} label="timeline.title" id={(x) => `${x.time} ${x.event}`} columns={[
          { title: "audit.at", cell: (x) => timeText(x.time) },
          { title: "timeline.event", cell: (x) => <Badge tone={toneOf(x)}>{eventText(x)}</Badge> },
          { title: "node.reason", cell: (x) => <span class="why">{explainEvent(x)}</span> },
          { title: "execution.details", kind: "wide", cell: (x) => <span class="why">{describe(x)}</span> },
          { title: "client.address", minor: true, cell: (x) => x.address ?? "" },
        ]} />
      )}
    </>
  );
}
