// Active and past problems, each once however many nodes report it.

import type { Problem } from "../alarms";
import { Badge, Empty, Failure, Silent } from "../parts/Notice";
import { ProblemText, useProblems } from "../parts/Problem";
import { Table } from "../parts/Table";
import { refine, route } from "../route";
import { clock, duration, t } from "../texts";

function Problems({ past }: { past: boolean }) {
  const { value, problems, error, again } = useProblems(!past);
  return (
    <>
      {error && <Failure error={error} again={again} />}
      <Silent nodes={value?.meta.missing} />
      {!problems && !error && <Empty>{t("wait")}</Empty>}
      {problems?.length === 0 && <Empty>{t(past ? "alarms.none_past" : "alarms.none")}</Empty>}
      {problems && problems.length > 0 && (
        <Table<Problem> id={(x) => x.name} rows={problems} label="alarms.title" columns={[
          { title: "alarm.name",
            cell: (x) => <Badge tone={past ? "calm" : "bad"}>{x.name}</Badge> },
          { title: "alarm.message", kind: "wide", cell: (x) => <ProblemText of={x} /> },
          { title: "alarm.nodes", minor: true, cell: (x) => x.nodes.join(", ") },
          { title: "alarm.since", kind: "number", cell: (x) => clock(x.since) },
          { title: "alarm.for", kind: "number",
            cell: (x) => duration((Math.min(x.until, Date.now()) - x.since) / 1000) },
        ]} />
      )}
      {value?.meta.hasnext && <p class="count">{t("alarms.more", { n: value.data.length })}</p>}
    </>
  );
}

export function Alarms() {
  const past = route.use().query.past === "yes";
  return (
    <>
      <div class="tabs" role="tablist">
        <button type="button" role="tab" aria-selected={!past} onClick={() => refine({})}>
          {t("alarms.now")}
        </button>
        <button type="button" role="tab" aria-selected={past}
          onClick={() => refine({ past: "yes" })}>{t("alarms.past")}</button>
      </div>
      <Problems key={`${past}`} past={past} />
    </>
  );
}
