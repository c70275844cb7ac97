// Names for the responses that the pages read.

import type { Narrow, Reply, RowOf } from "./replies";

export type Trouble = RowOf<"GET /troubles">;
export type Reason = Trouble["reasons"][number];
export type Client = Reply<"GET /clients/{clientid}">;
export type Subscription = RowOf<"GET /subscriptions">;
export type RetainedMessage = RowOf<"GET /mqtt/retainer/messages">;
export type Sample = RowOf<"GET /monitor">;
export type Current = Reply<"GET /monitor_current">;
export type Node = RowOf<"GET /nodes">;
export type Alarm = Narrow<RowOf<"GET /alarms">, { details?: Record<string, unknown> }>;
export type Group = RowOf<"GET /groups">;
export type Listener = RowOf<"GET /listeners">;
export type Ban = RowOf<"GET /banned">;
export type Change = RowOf<"GET /audit">;
export type Key = Narrow<RowOf<"GET /api_key">, { scopes?: string[] }>;
export type NewKey = Reply<"POST /api_key">;
export type Person = RowOf<"GET /users">;
