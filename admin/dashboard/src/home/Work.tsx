// The work in progress on the home page: jobs, and the backlogs of consumers and actions.

import { failedIn, jobLink } from "../devices/Executions";
import { JobProgress } from "../devices/JobProgress";
import { serverText } from "../messages";
import { Amount, Empty, Silent } from "../parts/Notice";
import { Table } from "../parts/Table";
import type { Reply } from "../replies";
import { mayOpen } from "../rights";
import { link } from "../route";
import { ownTenant } from "../session";
import { duration, t } from "../texts";
import { useAnswer } from "../useAnswer";
import { More, Panel, POLL_MS } from "./Panel";

const ROWS_MAX = 5;

/** The jobs with one status that need somebody. An aborted job does until its alarm is cleared. */
export function JobNotices({ status }: { status: "awaiting_approval" | "paused" | "aborted" }) {
  const { value } = useAnswer<Reply<"GET /jobs">>(`jobs?status=${status}&limit=100`, POLL_MS);
  const jobs = value?.data.filter((x) => status !== "aborted" || x.alarm) ?? [];
  return (
    <>
      {jobs.slice(0, ROWS_MAX).map((x) => (
        <p class={status === "aborted" ? "notice bad" : "notice"} role="status" key={`${x.namespace} ${x.id}`}>
          <a href={jobLink(x.id, x.namespace)}>{t(`home.job.${status}`, { name: x.id })}</a>
        </p>
      ))}
      <More total={jobs.length} shown={ROWS_MAX} />
    </>
  );
}

export function RunningJobs() {
  const answer = useAnswer<Reply<"GET /jobs">>(`jobs?status=running&limit=${ROWS_MAX}`, POLL_MS);
  const jobs = answer.value?.data;
  return (
    <Panel title="home.jobs" to={link("jobs")} of={answer}>
      {jobs?.length === 0 && <Empty>{t(ownTenant() ? "home.no_own_jobs" : "home.no_jobs")}</Empty>}
      {jobs && jobs.length > 0 && (
        <Table id={(x) => `${x.namespace} ${x.id}`} rows={jobs} label="home.jobs" columns={[
          { title: "job.title", kind: "wide", cell: (x) => (
            <>
              <a class="name" href={jobLink(x.id, x.namespace)}>{x.id}</a>
              <small class="detail" title={serverText(x.reason)}>{serverText(x.reason)}</small>
            </>) },
          { title: "job.stage", kind: "number",
            cell: (x) => t("node.part", { n: x.stage, total: x.stages.length }) },
          { title: "job.succeeded", kind: "number", cell: (x) => <JobProgress of={x} /> },
          { title: "counter.failed", kind: "number",
            cell: (x) => <Amount of={failedIn(x.counts)} tone="bad" /> },
        ]} />
      )}
      <More total={answer.value?.meta.count} shown={ROWS_MAX} />
    </Panel>
  );
}

export function Backlogs() {
  const answer = useAnswer<Reply<"GET /fleet/backlogs">>("fleet/backlogs", POLL_MS);
  const { groups = [], actions = [], missing } = answer.value ?? {};
  const rows = [
    ...groups.map((x) => ({
      name: `$share/${x.group}/${x.topic}`, page: "groups", waiting: x.waiting, lag: x.lag_seconds })),
    ...actions.map((x) => (
      { name: x.id, page: "actions", waiting: x.waiting, lag: x.lag_seconds })),
  ].sort((a, b) => b.waiting - a.waiting).slice(0, ROWS_MAX);
  return (
    <Panel title="home.backlogs" of={answer}>
      <Silent nodes={missing} />
      {answer.value && rows.length === 0 && <Empty>{t(ownTenant() ? "home.no_own_consumers" : "home.no_consumers")}</Empty>}
      {rows.length > 0 && (
        <Table id={(x) => x.name} rows={rows} label="home.backlogs" columns={[
          { title: "key.name", kind: "wide", cell: (x) => (
            <a class="name" href={mayOpen(x.page) ? link(x.page) : undefined}>{x.name}</a>) },
          { title: "counter.queuing", kind: "number",
            cell: (x) => <Amount of={x.waiting} tone="warn" loud={100} /> },
          rows.some((x) => x.lag >= 1) && { title: "counter.lag", kind: "number",
            cell: (x) => (x.lag >= 1 ? duration(x.lag) : "") },
        ]} />
      )}
    </Panel>
  );
}
