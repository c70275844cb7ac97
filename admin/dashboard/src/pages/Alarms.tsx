import { alarmText } from "../alarms";
import { List } from "../parts/List";
import { Badge } from "../parts/Notice";
import { refine, route } from "../route";
import { clock, duration, moment, t } from "../texts";
import type { Alarm } from "../types";

const when = (value?: string | null) => {
  const at = moment(value);
  return at === undefined ? "" : clock(at);
};

export function Alarms() {
  const { query } = route.use();
  const past = query.past === "yes";
  return (
    <>
      <div class="tabs" role="tablist">
        <button type="button" role="tab" aria-selected={!past} onClick={() => refine({})}>{t("alarms.now")}</button>
        <button type="button" role="tab" aria-selected={past} onClick={() => refine({ past: "yes" })}>{t("alarms.past")}</button>
      </div>
      <List<Alarm> id={(x) => `${x.node} ${x.name} ${x.activate_at}`} key={`${past}`} of={`alarms?activated=${!past}`} label="alarms.title"
        none={past ? "alarms.none_past" : "alarms.none"}
        columns={[
          { title: "alarm.name", cell: (x) => <Badge tone={past ? "calm" : "bad"}>{x.name}</Badge> },
          { title: "alarm.message", kind: "wide", cell: alarmText },
          { title: "client.node", minor: true, cell: (x) => x.node ?? "" },
          { title: "alarm.since", cell: (x) => when(x.activate_at) },
          past
            ? { title: "alarm.until", cell: (x) => when(x.deactivate_at) }
            : { title: "alarm.for", cell: (x) => duration((Date.now() - (moment(x.activate_at) ?? Date.now())) / 1000) },
        ]} />
    </>
  );
}
