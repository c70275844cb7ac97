// The documents of the API for devices, jobs and files. Times are RFC 3339 text.

export interface Kind {
  name: string;
  description: string;
  acl: unknown[];
  schemas: { reported?: string | null; desired?: string | null };
  missing_after: string | null;
  signed_login: boolean;
  enroll: { group: string | null; organizational_unit: string | null } | null;
  secret_hash: string;
  version: number;
}

export interface Group {
  id: number;
  name: string;
  parent: number | null;
  path: string;
  namespace: string | null;
  version: number;
}

/** The missing devices are a part of the offline ones. */
export type DeviceCounts = Record<"total" | "online" | "offline" | "missing" | "never", number>;

/** One level of the tree. The counts of a group include those of its subgroups. */
export interface TreeLevel {
  counts: DeviceCounts;
  kinds?: { name: string; counts: DeviceCounts }[];
  groups: (Omit<Group, "version"> & { counts: DeviceCounts; children: number })[];
}

export interface Credential {
  id: string;
  type: string;
  fingerprint?: string | null;
  created_at: string;
}

export interface Device {
  name: string;
  kind: string;
  group: string | null;
  group_id: number | null;
  namespace: string | null;
  enabled: boolean;
  gateway: string | null;
  attributes: Record<string, string>;
  credentials: Credential[];
  status: "never" | "online" | "offline";
  missing?: boolean;
  connected_at: string | null;
  disconnected_at: string | null;
  disconnect_reason: string | null;
  address: string | null;
  created_at: string;
  version: number;
}

export interface ImportReport {
  id: string;
  state: "running" | "done" | "failed" | "canceled";
  dry_run: boolean;
  encoding: string;
  percent: number;
  rows: number;
  created: number;
  updated: number;
  unchanged: number;
  failed: number;
  groups_created: number;
  errors?: { line: number; name: string; message: string }[];
  warnings?: string[];
  error: string | null;
  started_at: string;
}

/** In lower case, as a job counts them. An execution has its status in upper case. */
export const executionStatuses = [
  "succeeded", "failed", "rejected", "timed_out", "in_progress", "queued", "canceled", "removed"] as const;
export type ExecutionStatus = typeof executionStatuses[number];
export type ExecutionCounts = Record<ExecutionStatus | "total", number>;

export interface Job {
  id: string;
  description: string;
  namespace: string;
  status: "running" | "paused" | "completed" | "aborted" | "canceled";
  reason: string | null;
  alarm: boolean;
  version: number;
  target: { group?: string | null; kind?: string | null; devices?: string[] };
  /** It is absent in lists, and for a viewer who may not see payloads. */
  document?: unknown;
  /** The current stage, from 1. */
  stage: number;
  stages: { groups?: string[]; percent?: number; counts: ExecutionCounts }[];
  counts: ExecutionCounts;
  /** A shard has not answered. */
  counts_incomplete?: boolean;
  advance_percent: number | null;
  per_minute: number | null;
  window: string | null;
  abort: { failed_percent: number; min_ended: number } | null;
  timeout: string | null;
  retries: number;
  created_at: string;
  ended_at: string | null;
}

export interface Execution {
  job_id: string;
  device: string;
  status: string;
  stage: number;
  execution_number: number;
  status_details?: Record<string, string>;
  updated_at: string;
}

export interface StoredFile {
  name: string;
  size: number;
  sha256: string;
  sm3: string | null;
  created_at: string;
  namespace?: string | null;
}
