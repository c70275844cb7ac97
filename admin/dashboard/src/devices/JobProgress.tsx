// How many of a job's devices have succeeded. A job's counts lack the devices that it has not queued yet.

import { call, path, withQuery } from "../api";
import { count } from "../texts";
import { useAnswer } from "../useAnswer";
import { ProgressBar } from "./Executions";
import type { Job, Preview } from "./types";

/** A preview may search for a second, so a list of jobs asks for one at a time. */
let previous: Promise<unknown> = Promise.resolve();

function inTurn(to: string, signal: AbortSignal): Promise<Preview> {
  const answer = previous.then(() => call<Preview>("GET", to, undefined, signal));
  previous = answer.catch(() => undefined);
  return answer;
}

/** Such as "108 / 240". While the target is not counted in full, it is "108 / ≥ 124". */
export function JobProgress({ of: { id, namespace, status, target, approval, counts, ended_at } }: { of: Job }) {
  const certain = status === "completed" ? counts.total
    : approval?.roster ? (approval.devices ?? 0) - (approval.spare_devices ?? 0) : undefined;
  const to = withQuery(path`jobs/${id}/preview`, { namespace, limit: 1, by_stage: target.where && true });
  const { value } = useAnswer<Preview>(certain === undefined ? to : undefined, ended_at ? 0 : 60_000,
    (signal) => inTurn(to, signal));
  // A device that has done the job may no longer meet its condition, but it stays in its stage.
  const total = Math.max(counts.total, certain ?? value?.stage_sizes?.reduce((a, b) => a + b) ?? value?.count ?? 0);
  const isLeast = certain === undefined && value?.meta.hasnext !== false;
  return <>{count(counts.succeeded)} / {isLeast && "≥ "}{count(total)} <ProgressBar of={counts} total={total} /></>;
}
