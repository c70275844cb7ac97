// Names for the responses about data rules, connectors, actions and sources.

import type { Narrow, Reply, RowOf } from "../replies";

export type Json = Record<string, unknown>;

export type ConnectorType = RowOf<"GET /connector_types">;
type Declared = ConnectorType["connector_settings"][number];
/** The pages also declare settings of their own. */
export type Setting = Pick<Declared, "name" | "type"> & Partial<Declared>;

/** As paths of the API and addresses of pages have them. */
export type Kind = "connectors" | "actions" | "sources";

/** A connector, an action or a source. The body also has the settings of its type. */
export type Resource = RowOf<`GET /${Kind}`>;
export type Health = Pick<Resource, "status"> & Partial<Pick<Resource, "status_reason" | "enable" | "node_status">>;

export const idOf = (x: { type: string; name: string }) => `${x.type}:${x.name}`;

/** The id of a connector's action, or one that is built in. */
export type RuleAction = string | { function: string; args?: Json };
export type DataRule = Narrow<Reply<"GET /rules/{id}">, { actions: RuleAction[] }>;
export type Draft = Pick<DataRule, "id" | "sql" | "description" | "actions" | "store_qos0">;
export type Counters = Narrow<Reply<"GET /rules/{id}/metrics">, { metrics: Record<string, number> }>;
export type RuleEvent = Narrow<RowOf<"GET /rule_events">, { title: { en: string; zh: string }; test_columns: Json }>;
export type DeadLetterQueues = Reply<"GET /dead_letters">;
export type DeadLetterQueue = RowOf<"GET /dead_letters">;
export type DeadLetter = RowOf<"GET /dead_letters/{queue}">;
export type Validation = RowOf<"GET /schema_validations">;

/** A row of `GET /schema_registry`, whose fields the document does not declare. */
export interface Schema {
  name: string;
  type: "json" | "avro" | "protobuf";
  source: string;
  imports?: Record<string, string>;
  description: string;
  from_file: boolean;
  rules: string[];
  validations?: string[];
}
