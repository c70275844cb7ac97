// One job: its progress by stage, and the executions with each status.

import { call, CallError, path, send, withQuery } from "../api";
import { serverText } from "../messages";
import { Act } from "../parts/Dialog";
import { Amount, Empty, Failure } from "../parts/Notice";
import { Facts, pairLines, Table } from "../parts/Table";
import { go, link, refine, route } from "../route";
import { ownTenant } from "../session";
import { count, durationText, t } from "../texts";
import { useAnswer } from "../useAnswer";
import { approvalText, ApproveButton, hasHandIn, Persons } from "./Approval";
import { Executions, failedIn, failures, JobState, ProgressBar } from "./Executions";
import { RolloutDialog } from "./JobDialog";
import { TargetDevices, useStageSizes } from "./JobPreview";
import { JobProgress } from "./JobProgress";
import { parseLongIntegers } from "./json";
import { DialogButton, Heading, Tabs, timeText } from "./parts";
import { Difference, Roster } from "./Review";
import { executionStatuses, type Job } from "./types";

const isOpen = (job: Job) => ["running", "paused", "awaiting_approval"].includes(job.status);

function JobButtons({ of: x, done }: { of: Job; done: () => void }) {
  const at = (action = "") => withQuery(path`jobs/${x.id}` + action, { namespace: x.namespace });
  const job = { id: x.id, tenant: x.namespace };
  // The keys close a question when the job changes, so that it never turns into another one.
  if (!isOpen(x))
    return (
      <>
        {x.alarm && <Act key="alarm" label="job.clear_alarm" act={() => call("POST", at("/cancel"))} done={done} />}
        {x.counts.in_progress > 0 && (
          <Act key="force" label="job.force" danger impact={["job cancel", { ...job, force: true }]} act={() => call("POST", withQuery(at("/cancel"), { force: true }))} done={done} />
        )}
        <Act key="delete" label="act.delete" danger title={t("people.delete_ask", { name: x.id })} text={t("job.delete_help")}
          impact={["job delete", job]} act={() => call("DELETE", at())} done={() => go(link("jobs"))} />
      </>
    );
  return (
    <>
      {x.approval?.code && (
        <ApproveButton key="approve" of={x} done={done}><JobFacts of={x} /><Stages of={x} /></ApproveButton>
      )}
      {(x.approval?.proposal || x.approval?.earlier_devices !== undefined) && (
        <Act key="reject" label="approval.reject" title={x.id} text={t("approval.reject_help")}
          act={() => call("POST", at("/reject"))} done={done} />
      )}
      {!x.paused
        ? <Act key="pause" label="act.pause" title={x.id} text={t("job.pause_help")} act={() => call("POST", at("/pause"))} done={done} />
        : x.status === "paused" && <Act key="resume" label="act.go_on" title={x.id} act={() => call("POST", at("/resume"))} done={done} />}
      {x.stage < x.stages.length && (
        <Act key={`advance ${x.stage}`} label="job.advance" title={t("job.advance_ask", { n: x.stage + 1 })}
          text={x.approval && x.approval.status !== "exempt" && t("approval.advance_help")}
          act={() => call("POST", withQuery(at("/advance"), { stage: x.stage }))} done={done} />
      )}
      <DialogButton key="edit" label="act.edit" dialog={(close) => <RolloutDialog of={x} done={done} close={close} />} />
      <Act key="cancel" label="job.cancel" danger title={x.id} text={t("job.cancel_help")}
        fields={[{ name: "force", label: "job.force", kind: "check" }]}
        impact={({ force }) => ["job cancel", { ...job, force }]} act={({ force }) => call("POST", withQuery(at("/cancel"), { force }))} done={done} />
    </>
  );
}

function Stages({ of: job }: { of: Job }) {
  const sizes = useStageSizes(job);
  const rows = job.stages.map((stage, index) => ({ ...stage, number: index + 1, size: sizes[index] }));
  return (
    <Table id={(x) => `${x.number}`} label="job.stage" rows={rows}
      tone={(x) => (x.number === job.stage && job.status === "aborted" ? "bad" : undefined)} columns={[
        { title: "job.stage", kind: "wide", cell: (x) => (
          <><b>{x.number}</b> <span class="name">{x.groups?.join(", ") ?? t("job.up_to", { n: x.percent ?? 100 })}</span></>) },
        { title: "drain.progress", cell: (x) => (x.number > job.stage ? <span class="zero">{t("job.not_started")}</span> : <ProgressBar of={x.counts} total={x.size} />) },
        { title: "devices.title", kind: "number", cell: (x) => (x.size === undefined ? `≥ ${count(x.counts.total)}` : count(x.size)) },
        { title: "counter.queuing", kind: "number", cell: (x) => count(x.counts.queued) },
        { title: "job.in_progress", kind: "number", cell: (x) => count(x.counts.in_progress) },
        { title: "job.succeeded", kind: "number", cell: (x) => count(x.counts.succeeded) },
        { title: "counter.failed", kind: "number", cell: (x) => <Amount of={failedIn(x.counts)} tone="bad" /> },
        { title: "job.canceled", kind: "number", cell: (x) => count(x.counts.canceled + x.counts.removed) },
      ]} />
  );
}

function personsFact(all: (string | undefined)[] = []) {
  const known = all.filter((x): x is string => Boolean(x));
  return known.length > 0 ? <Persons of={known} /> : undefined;
}

function JobFacts({ of: x }: { of: Job }) {
  const listed = x.target.devices?.length;
  const approvers = x.status === "awaiting_approval" ? "approval.first_by"
    : x.approval?.proposal ? "approval.earlier_by" : "approval.approved_by";
  return (
    <Facts of={[
      ["key.description", x.description],
      ["job.succeeded", <JobProgress of={x} />],
      ["tenant.name", x.namespace],
      ["device.group", x.target.group],
      ["device.kind", x.target.kind],
      ["job.where", x.target.where],
      ["job.devices", listed ? count(listed) : undefined],
      ["job.advance_percent", x.advance_percent ?? t("job.by_hand")],
      ["job.per_minute", x.per_minute ? count(x.per_minute) : undefined],
      ["job.failed_percent", x.abort?.failed_percent],
      ["job.min_ended", x.abort?.min_ended],
      ["job.window", x.window],
      ["job.timeout", durationText(x.timeout)],
      ["job.retries", x.retries],
      ["job.digests", pairLines((x.files ?? []).map((file): [string, string] => [file.name, file.sha256 ?? "?"]))],
      ["approval.requested_by", personsFact(x.approval?.requested_by)],
      [approvers, personsFact([x.approval?.first_approved_by, x.approval?.approved_by])],
      ["approval.max_devices", x.approval?.approved_by && count(x.approval.devices ?? 0)],
      ["approval.spare", x.approval?.spare_devices],
      ["device.created", timeText(x.created_at)],
      ["job.ended", timeText(x.ended_at)],
    ]} />
  );
}

/** It shows the failures first, if there are any. */
function JobExecutions({ of: { id, namespace, counts } }: { of: Job }) {
  const { query } = route.use();
  const current = query.status ?? failures.find((status) => counts[status] > 0) ?? "all";
  const tabs = executionStatuses.filter((status) => counts[status] > 0 || status === current)
    .map((status): [string, string] => [status, `${t(`state.${status}`)} ${count(counts[status])}`]);
  return (
    <>
      <Tabs of={[["all", `${t("filter.all")} ${count(counts.total)}`], ...tabs]} current={current} choose={(status) => refine({ ...query, status })} />
      <div role="tabpanel">
        <Executions by="device" of={withQuery(path`jobs/${id}/executions`, { namespace, status: current === "all" ? undefined : current.toUpperCase() })} />
      </div>
    </>
  );
}

export function JobPage() {
  const { subject: id, query } = route.use();
  const at = withQuery(path`jobs/${id}`, { namespace: query.namespace });
  const { value: job, error, again } = useAnswer(at, 2_000,
    async (signal) => parseLongIntegers(await (await send("GET", at, undefined, signal)).text()) as Job);
  return (
    <>
      <Heading list="jobs" name={id} state={job && <JobState of={job} />}>{job && <JobButtons of={job} done={again} />}</Heading>
      {error instanceof CallError && error.status === 404 && ownTenant() ? <Empty>{t("job.hidden")}</Empty>
        : error && <Failure error={error} again={again} />}
      {!job && !error && <Empty>{t("wait")}</Empty>}
      {job && (
        <>
          {job.status === "aborted" && <p class="notice bad" role="status">{failedIn(job.counts) > 0 ? t("job.aborted") : t("state.aborted")} {job.reason && `(${serverText(job.reason)})`}</p>}
          {job.status !== "aborted" && (approvalText(job) ?? job.reason) && (
            <p class="notice" role="status">
              {approvalText(job) ?? serverText(job.reason)} {job.approval?.code && hasHandIn(job) && t("approval.not_yours")}
            </p>
          )}
          {job.paused && <p class="notice" role="status">{t(job.status === "paused" ? "job.paused" : "job.paused_waiting")}</p>}
          {job.counts_incomplete && <p class="notice" role="status">{t("job.counts_incomplete")}</p>}
          {job.approval?.leaves_out_others && <p class="lead">{t("approval.leaves_out")}</p>}
          <Difference of={job} />
          <JobFacts of={job} />
          <Stages of={job} />
          {(job.desired ?? job.document) != null && (
            <details class="below">
              <summary>{t(job.sets_desired ? "job.desired" : "job.document")}</summary>
              <code class="payload">{JSON.stringify(job.desired ?? job.document, null, 2)}</code>
            </details>
          )}
          {(job.desired ?? job.document) == null && <p class="lead">{t("job.document_hidden")}</p>}
          <Roster of={job} />
          {isOpen(job) && <TargetDevices key={`${job.namespace} ${job.id}`} of={job} />}
          <h2>{t("executions.title")}</h2>
          <JobExecutions of={job} />
        </>
      )}
    </>
  );
}
