// Names for the responses about devices, jobs and files.

import type { Reply, RowOf } from "../replies";

export type Kind = RowOf<"GET /device_kinds">;
export type Group = Reply<"GET /device_groups/{id}">;
/** One level of the tree. The counts of a group include those of its subgroups. */
export type TreeLevel = Reply<"GET /device_counts">;
export type DeviceCounts = TreeLevel["counts"];
export type Device = Reply<"GET /devices/{name}">;
export type Credential = Device["credentials"][number];
export type ImportReport = Reply<"GET /device_imports/{id}">;
export type Job = Reply<"GET /jobs/{id}">;
export type Preview = Reply<"POST /job_preview">;
export type ApprovalRule = Reply<"GET /job_approval">;
export type Execution = RowOf<"GET /jobs/{id}/executions">;
export type ExecutionCounts = Job["counts"];
export type StoredFile = RowOf<"GET /files">;

/** In lower case, as a job counts them. An execution has its status in upper case. */
export const executionStatuses = [
  "succeeded", "failed", "rejected", "timed_out", "in_progress", "queued", "canceled", "removed"] as const;
