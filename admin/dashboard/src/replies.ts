// The types of the API's responses. scripts/dashboard_types.py generates them from the OpenAPI document.

import type { Replies, Schemas } from "../generated/api";

/** The body of a route's successful response, such as `Reply<"GET /clients">`. */
export type Reply<Route extends keyof Replies> = Replies[Route];

/** One row of a route that returns an array or a page. */
export type RowOf<Route extends keyof Replies> =
  Reply<Route> extends (infer Row)[] | { data: (infer Row)[] } ? Row : never;

export type PageMeta = Schemas["meta"];

/** Gives types to fields that the document declares as any JSON value. Each must exist in `Body`. */
export type Narrow<Body, Fields extends { [Name in keyof Fields]: Name extends keyof Body ? unknown : never }> =
  Omit<Body, keyof Fields> & Fields;
