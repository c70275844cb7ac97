// What the API says of data rules, connectors, actions and sources.

export type Json = Record<string, unknown>;

export interface Setting {
  /** `ssl.enable` is `enable` in the object `ssl`. */
  name: string;
  type: "text" | "secret" | "text_template" | "integer" | "boolean" | "duration" | "texts" | "map" | "any";
  help?: string;
  required?: boolean;
  default?: unknown;
  choices?: string[];
}

export interface ConnectorType {
  type: string;
  title: string;
  batch_size: number;
  connector_settings: Setting[];
  action_parameters: Setting[];
  source_parameters: Setting[];
}

/** As paths of the API and addresses of pages have them. */
export type Kind = "connectors" | "actions" | "sources";

export interface Health {
  status: string;
  status_reason?: string | null;
  enable?: boolean;
  node_status?: (Health & { node: string })[];
}

/** A connector, an action or a source; its settings stand beside these. */
export type Resource = Json & Health & {
  type: string;
  name: string;
  description?: string;
  from_file?: boolean;
  connector?: string;
  dead_letter_topic?: string;
  actions?: string[];
  rules?: string[];
};

export const idOf = (x: { type: string; name: string }) => `${x.type}:${x.name}`;

/** The id of a connector's action, or one that is built in. */
export type RuleAction = string | { function: string; args?: Json };

export interface Draft {
  id: string;
  sql: string;
  description: string;
  actions: RuleAction[];
  store_qos0: boolean;
}

export interface DataRule extends Draft {
  enable: boolean;
  from: string[];
  warnings: string[];
  action_details: (Health & { type: string; name: string; dead_letter_topic?: string })[];
  stopped: string | null;
  from_file: boolean;
}

export interface Counters {
  metrics: Record<string, number>;
  last_failure?: string | null;
}

export interface RuleEvent {
  event: string;
  event_type: string;
  title: { en: string; zh: string };
  columns: string[];
  test_columns: Json;
  sql_example: string;
}

export interface DeadLetterQueue {
  queue: string;
  count: number;
  bytes: number;
  oldest_at: string;
}

export interface DeadLetterQueues {
  data: DeadLetterQueue[];
  bytes: number;
  max_bytes: number;
  full: boolean;
}

export interface DeadLetter {
  id: number;
  failed_at: string;
  /** It is missing, like the payload, for callers who may not see payloads. */
  reason?: string;
  topic: string;
  payload?: string;
  payload_encoding?: "plain" | "base64";
}
