// The executions of one job or of one device, and the bar that sums them up.

import { serverText } from "../messages";
import { State, type Tone } from "../parts/Notice";
import { link } from "../route";
import { count, t } from "../texts";
import { CursorList } from "./CursorList";
import { pairsText, timeText } from "./parts";
import { executionStatuses, type Execution, type ExecutionCounts, type Job } from "./types";

/** These statuses count as failed. */
export const failures = ["failed", "rejected", "timed_out"] as const;

export const failedIn = (counts: ExecutionCounts): number => failures.reduce((sum, status) => sum + counts[status], 0);

const tones: Record<string, Tone> = {
  succeeded: "good", completed: "good", failed: "bad", rejected: "bad", timed_out: "bad", aborted: "bad", paused: "warn",
  awaiting_approval: "warn" };

/** Several tenants can have a job with one ID. */
export const jobLink = (id: string, namespace = "") => link("job", id, { namespace });

export const JobState = ({ of }: { of: Job }) => (
  <><State of={of.status} tone={tones[of.status] ?? "calm"} />{of.paused && of.status !== "paused" && <> <State of="paused" tone="warn" /></>}</>);

/** @param total  includes the devices that have no execution yet */
export function ProgressBar({ of, total = of.total }: { of: ExecutionCounts; total?: number }) {
  const present = executionStatuses.filter((status) => of[status] > 0);
  const text = present.map((status) => `${t(`state.${status}`)} ${count(of[status])}`).join(", ");
  return (
    <span class="bar" role="img" aria-label={text} title={text}>
      {present.map((status) => <i key={status} class={tones[status] ?? status} style={{ flexGrow: `${of[status]}` }} />)}
      {total > of.total && <i style={{ flexGrow: `${total - of.total}` }} />}
    </span>
  );
}

/** The broker says why it has canceled an execution. A device's own text stays as it is. */
export const executionReason = (status: string | null | undefined, reason: string): string =>
  (status === "CANCELED" ? serverText(reason) : reason);

function detailsText({ status, status_details: details }: Execution): string {
  const reason = details?.reason;
  return pairsText(reason ? { ...details, reason: executionReason(status, reason) } : details);
}

/** @param by  what tells the rows apart */
export function Executions({ of, by }: { of: string; by: "job" | "device" }) {
  const name = (x: Execution) => (by === "job" ? x.job_id : x.device);
  return (
    <CursorList<Execution> of={of} id={name} label="executions.title" none="executions.none" every={5_000} columns={[
      { title: `${by}.title`, kind: "wide", cell: (x) => <a class="name" href={by === "job" ? jobLink(x.job_id, x.job_namespace) : link(by, x.device)}>{name(x)}</a> },
      { title: "client.state", cell: (x) => <State of={x.status.toLowerCase()} tone={tones[x.status.toLowerCase()] ?? "calm"} /> },
      { title: "execution.details", cell: (x) => <span class="why">{detailsText(x)}</span> },
      { title: "job.stage", kind: "number", minor: true, cell: (x) => x.stage },
      { title: "execution.attempt", kind: "number", minor: true, cell: (x) => x.execution_number },
      { title: "execution.updated", kind: "number", cell: (x) => timeText(x.updated_at) },
    ]} />
  );
}
