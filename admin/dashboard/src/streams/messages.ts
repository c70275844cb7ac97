// Loads the messages of a stream for a period.

import { call, path, withQuery, type Query } from "../api";
import type { Reply, RowOf } from "../replies";

export type Stream = RowOf<"GET /streams">;
export type StreamMessage = RowOf<"GET /stream/{name}/messages">;
type MessagePage = Reply<"GET /stream/{name}/messages">;

export interface Replay {
  stream: Stream;
  /** The oldest one first. */
  messages: StreamMessage[];
  /** The period has later messages, which were not loaded. */
  isCut: boolean;
  /** Retention has removed messages of the period. */
  hasGap: boolean;
}

/** A reading every five seconds for a day still fits. */
const MESSAGES_MAX = 20_000;
const REQUESTS_MAX = 6;

export const streamAt = ({ name, namespace }: Pick<Stream, "name" | "namespace">, part = ""): string =>
  withQuery(path`stream/${name}` + part, { namespace });

export const streamId = (stream: Stream): string =>
  stream.namespace ? `${stream.namespace}/${stream.name}` : stream.name;

async function loadOne(stream: Stream, query: Query, signal: AbortSignal): Promise<Replay> {
  const replay: Replay = { stream, messages: [], isCut: true, hasGap: false };
  let cursor: string | undefined;
  for (let i = 0; replay.isCut && i < REQUESTS_MAX && replay.messages.length < MESSAGES_MAX; i++) {
    const to = withQuery(streamAt(stream, "/messages"), { ...query, cursor, limit: 5_000 });
    const { data, meta }: MessagePage = await call<MessagePage>("GET", to, undefined, signal);
    replay.messages.push(...data);
    replay.isCut = meta.hasnext;
    replay.hasGap ||= meta.gap;
    cursor = meta.cursor;
  }
  // A shard that was at its end may have got a message between two pages.
  replay.messages.sort((a, b) => a.ts - b.ts);
  return replay;
}

/** Returns the replay of the first stream that has a selected message, or else of the last one. */
export async function loadReplay(streams: Stream[], query: Query, signal: AbortSignal): Promise<Replay | undefined> {
  let replay: Replay | undefined;
  for (const stream of streams) {
    replay = await loadOne(stream, query, signal);
    if (replay.messages.length > 0) break;
  }
  return replay;
}
