// Reads and compares JSON documents of users, such as shadows.

import { t, type TextKey } from "../texts";

export type JsonObject = Record<string, unknown>;

/** Older browsers lack these functions, and round a number with more than 15 digits. */
const raw = JSON as { rawJSON?: (text: string) => unknown; isRawJSON?: (value: unknown) => boolean };

/** Keeps each number as it is written, so that a serial number of 20 digits stays whole. */
export function parseExact(text: string): unknown {
  return JSON.parse(text, (_key, value: unknown, context?: { source?: string }) => (
    typeof value === "number" && context?.source && context.source !== `${value}`
      ? raw.rawJSON?.(context.source) ?? value : value));
}

/** Keeps only the integers that a number cannot hold, so that all others can be calculated with. */
export function parseLongIntegers(text: string): unknown {
  return JSON.parse(text, (_key, value: unknown, context?: { source?: string }) => (
    typeof value === "number" && !Number.isSafeInteger(value) && context?.source && /^-?\d+$/.test(context.source)
      ? raw.rawJSON?.(context.source) ?? value : value));
}

/** Reads a field of a form. @throws an error that names the field. */
export function parseField(label: TextKey, text: string): unknown {
  try {
    return parseExact(text);
  } catch (problem) {
    throw new Error(`${t("form.no_json", { name: t(label) })} ${(problem as Error).message}`);
  }
}

export function isObject(value: unknown): value is JsonObject {
  return typeof value === "object" && value !== null && !Array.isArray(value) && !raw.isRawJSON?.(value);
}

/** A key such as `constructor` finds no inherited property. */
export function valueAt(document: unknown, keys: string[]): unknown {
  return keys.reduce<unknown>((at, key) => (
    isObject(at) && Object.prototype.hasOwnProperty.call(at, key) ? at[key] : undefined), document);
}

/** The keys that lead to each value which has no keys of its own. An array is one value. */
export function leavesOf(document: JsonObject): string[][] {
  return Object.entries(document).flatMap(([key, value]) => (
    isObject(value) && Object.keys(value).length > 0 ? leavesOf(value).map((keys) => [key, ...keys]) : [[key]]));
}

/** The shadow update that turns one document into the other. It has only the keys that differ. */
export function difference(before: JsonObject, after: JsonObject): JsonObject {
  const changes: [string, unknown][] = [];
  for (const key of new Set([...Object.keys(before), ...Object.keys(after)])) {
    const old = valueAt(before, [key]), next = valueAt(after, [key]);
    if (isObject(old) && isObject(next)) {
      const inner = difference(old, next);
      if (Object.keys(inner).length > 0) changes.push([key, inner]);
    } else if (JSON.stringify(old) !== JSON.stringify(next)) {
      changes.push([key, next ?? null]);
    }
  }
  return Object.fromEntries(changes);
}
