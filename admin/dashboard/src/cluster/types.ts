// The answers of the API that the pages of the cluster read.

export interface Disk {
  state: "ok" | "slow" | "stalled" | "full" | "failed";
  suspended: boolean;
  write_latency_us: number;
  directory: string;
}

/** A node as the node that serves the dashboard sees it. */
export interface Member {
  node: string;
  address: string;
  up: boolean;
  /** The other nodes whose reports reach this one. */
  hears: string[];
  disk: Disk | null;
  role: "storage" | "edge";
  zone: string;
  leaving: boolean;
  /** The number of shards that are placed on the node. */
  replicas: number;
  /** 100 is one core. */
  cpu_percent: number | null;
}

export interface Replica {
  node: string | null;
  up: boolean;
  voter: boolean;
  follows: boolean;
  applied: number;
  behind: number;
  late_ms: number;
}

export interface Shard {
  shard: number;
  leader: string | null;
  term: number;
  majority: boolean;
  replicas: Replica[];
  placed_on: string[];
}

export interface Move {
  shard: number;
  from: string[];
  to: string | null;
  bytes: number;
}

export interface Problem {
  name: string;
  message: string;
}

export interface ClusterStatus {
  problems: Problem[];
  nodes: Member[];
  shards: Shard[];
  /** With 0 replicas, every storing node has every shard. */
  placement: { replicas: number; settled: boolean; moves: Move[] };
  warnings: Problem[];
}

export interface Channel {
  up: boolean;
  round_trip_us: number;
  waiting_bytes: number;
  last_end: string | null;
}

export interface Link {
  node: string;
  address: string;
  channels: Record<string, Channel>;
}

/** The progress of a drain, or of one node's part in a rebalance. */
export interface Drain {
  node: string;
  process: "drain" | "rebalance" | null;
  state: "idle" | "waiting" | "moving" | "finishing" | "drained" | "rebalanced" | "cancelled";
  active: boolean;
  moved: number;
  remaining: number;
  percent: number;
  current_rate: number;
  safe_to_stop: boolean;
  restart_problems?: string[];
  text: string;
}

export interface Backup {
  node: string;
  name: string;
  /** The directory on that node. */
  backup: string;
  state: "running" | "done" | "failed";
  started_at: string;
  bytes_done: number;
  bytes_total: number;
  percent: number;
  error: string | null;
  /** False for a directory that `troupe ctl backup` has chosen. Its name may be that of another backup. */
  deletable: boolean;
}

/** A node that has not answered has no versions. */
export interface NodeVersion {
  node: string;
  answered: boolean;
  program?: string;
  max_version?: number;
}

export interface ClusterVersion {
  version: number;
  target: number;
  state: "current" | "blocked" | "ready" | "finalizing";
  can_roll_back: boolean;
  nodes: NodeVersion[];
}

export interface VerificationResult {
  finished_at: string;
  result: "equal" | "differs" | "incomplete";
  text: string;
}

export interface Verification {
  running: { shards_done: number; shards: number } | null;
  last: VerificationResult | null;
  error: string | null;
}
