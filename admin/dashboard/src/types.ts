// What the API answers, as far as the pages use it. Fields that a server may leave
// out are optional.

export interface Reason {
  kind: string;
  value: number;
  text: string;
  advice: string;
}

export interface Trouble {
  clientid: string;
  node: string;
  username?: string | null;
  ip_address?: string | null;
  connected: boolean;
  reasons: Reason[];
}

export interface Refusal {
  node: string;
  refused_at: string;
  username?: string | null;
  peername: string;
  authenticator?: string | null;
  reason: string;
}

export interface Client {
  namespace?: string | null;
  clientid: string;
  username?: string | null;
  connected: boolean;
  node?: string;
  listener?: string;
  ip_address?: string;
  port?: number;
  proto_name?: string;
  proto_ver?: number;
  keepalive?: number;
  clean_start?: boolean;
  expiry_interval?: number;
  connected_at?: string;
  created_at?: string;
  disconnected_at?: string;
  mountpoint?: string | null;
  client_attrs?: Record<string, string>;
  authenticator?: string | null;
  authentication_reason?: string;
  auth_expire_at?: string | null;
  subscriptions_cnt?: number;
  inflight_cnt?: number;
  mqueue_len?: number;
  awaiting_rel_cnt?: number;
  recv_msg?: number;
  send_msg?: number;
  recv_oct?: number;
  send_oct?: number;
  tls_version?: string | null;
  cert_common_name?: string | null;
  expires_in?: number | null;
  /** mqueue_len is not all. */
  mqueue_len_is_least?: boolean;
  blocked_ms?: number;
  is_superuser?: boolean;
}

export interface Subscription {
  node?: string;
  clientid: string;
  topic: string;
  qos: number;
  nl?: number;
  rap?: number;
  rh?: number;
  durable?: boolean;
}

export interface RetainedMessage {
  topic: string;
  qos: number;
  publish_at?: string;
  payload_size?: number;
  /** In base64; of one message only. */
  payload?: string;
}

export interface OpenMessage {
  msgid: string;
  topic: string;
  qos: number;
  publish_at: number;
  payload?: string;
}

export interface Sample {
  time_stamp: number;
  connections?: number;
  live_connections?: number;
  subscriptions?: number;
  topics?: number;
  received?: number;
  sent?: number;
  dropped?: number;
}

export interface Current {
  connections?: number;
  live_connections?: number;
  subscriptions?: number;
  topics?: number;
  received_msg_rate?: number;
  sent_msg_rate?: number;
  dropped_msg_rate?: number;
}

export interface Node {
  node: string;
  node_status: string;
  version?: string;
  role?: string;
  uptime?: number;
  connections?: number;
  live_connections?: number;
  load1?: number;
  load5?: number;
  load15?: number;
  memory_total?: number | string;
  memory_used?: number | string;
  process_used?: number;
  max_fds?: number;
  disk_total?: number;
  disk_free?: number;
  disk_space?: "enough" | "low" | "full";
  reason?: string;
}

export interface Alarm {
  name: string;
  message: string;
  node?: string;
  details?: Record<string, unknown>;
  activate_at: string;
  deactivate_at?: string | null;
}

export interface Group {
  group: string;
  topic: string;
  members: number;
  consumers: number;
  backlog: number;
  declared: boolean;
}

export interface Listener {
  id: string;
  type: string;
  name: string;
  enable: boolean;
  bind: string;
  status: { running: boolean | string; max_connections?: number | string; current_connections?: number };
}

export interface Ban {
  as: string;
  who: string;
  by?: string;
  reason?: string;
  at?: string | number;
  until?: string | number;
}

export interface Change {
  detail?: string;
  id: string;
  kind: string;
  /** How many equal events within a minute this entry stands for. */
  count?: number;
  at: string | number;
  who: string;
  from: string;
  method: string;
  path: string;
  before?: unknown;
  after?: unknown;
  status: number;
}

export interface Key {
  scopes?: string[];
  topics?: string[];
  groups?: string[];
  name: string;
  api_key?: string;
  api_secret?: string;
  desc?: string;
  enable: boolean;
  expired?: boolean;
  expired_at?: string | number | null;
  role?: string;
}

export interface Person {
  username: string;
  backend?: "local" | "ldap";
  mfa?: "none" | "pending" | "totp";
  role?: string;
  scopes?: string[];
  description?: string;
}
