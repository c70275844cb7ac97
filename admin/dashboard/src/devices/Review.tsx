// What an approver reviews: the devices, and the difference from the last approval.

import { useState } from "preact/hooks";
import { path, withQuery } from "../api";
import { Table } from "../parts/Table";
import type { RowOf } from "../replies";
import { known, t } from "../texts";
import { CursorList } from "./CursorList";
import type { Job } from "./types";

function RosterList({ of: job, added }: { of: Job; added?: true }) {
  return (
    <CursorList<RowOf<"GET /jobs/{id}/roster">> key={job.approval?.roster} id={(x) => x.name}
      of={withQuery(path`jobs/${job.id}/roster`, { namespace: job.namespace, added })}
      label="approval.roster" none="approval.roster_none" every={0} columns={[
        { title: "device.title", kind: "wide", cell: (x) => <span class="name">{x.name}</span> },
        { title: "device.kind", cell: (x) => x.kind ?? "" },
        { title: "device.group", cell: (x) => x.group ?? "" },
        { title: "job.stage", kind: "number", cell: (x) => x.stage },
      ]} />
  );
}

export function Roster({ of }: { of: Job }) {
  const [isOpen, open] = useState(false);
  if (!of.approval?.roster) return null;
  return (
    <details class="below" onToggle={(event) => open(event.currentTarget.open)}>
      <summary>{t("approval.roster")}</summary>
      {isOpen && <RosterList of={of} />}
    </details>
  );
}

const valueText = (setting: string, value: string | null): string =>
  value ?? t(setting === "advance_percent" ? "job.by_hand" : "approval.unset");

export function Difference({ of: job }: { of: Job }) {
  const proposal = job.approval?.proposal;
  const added = job.approval?.added_devices;
  return (
    <div class="difference">
      {proposal && (
        <>
          <p>{t("approval.changes_by", { name: proposal.by.join(", ") })}</p>
          <Table id={(x) => x.setting} rows={proposal.changes} label="approval.wanted" columns={[
            { title: "approval.setting", kind: "wide", cell: (x) => known(`job.${x.setting}`) ?? x.setting },
            { title: "approval.in_force", cell: (x) => valueText(x.setting, x.from) },
            { title: "approval.wanted", cell: (x) => <b>{valueText(x.setting, x.to)}</b> },
          ]} />
        </>
      )}
      {added !== undefined && (
        <>
          <p>{t("approval.added", { n: added })}</p>
          <RosterList of={job} added />
        </>
      )}
    </div>
  );
}
