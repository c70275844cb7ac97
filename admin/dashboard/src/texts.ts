// Texts and figures in the language that was chosen.

import type en from "../texts/en.json";
import { dictionaries, language } from "./settings";

export type TextKey = keyof typeof en;
export type Values = Record<string, string | number>;

/** The text, with `{n}` replaced by the value of that name, and `{n:row|rows}` by the form that fits the value. */
export function t(key: TextKey, values: Values = {}): string {
  const text = dictionaries[language.get()][key] ?? key;
  return text.replace(/\{(\w+)(?::([^|}]+)\|([^}]+))?\}/g, (whole, name: string, one?: string, several?: string) => {
    const value = values[name];
    if (value === undefined) return whole;
    if (one && several) return `${value}` === "1" ? one : several;
    return typeof value === "number" ? count(value) : value;
  });
}

/** Likewise, for a key that is put together from an answer of the server.
 * @returns undefined if there is none. */
export function known(key: string, values?: Values): string | undefined {
  return key in dictionaries[language.get()] ? t(key as TextKey, values) : undefined;
}

const locale = () => (language.get() === "zh" ? "zh-CN" : "en-GB");

export function count(value: number): string {
  return value.toLocaleString(locale(), { maximumFractionDigits: 1 });
}

/** A measurement, whose small digits matter. */
export function precise(value: number): string {
  return value.toLocaleString(locale(), { maximumSignificantDigits: 15 });
}

/** 12,345 as 12.3k: for places where the width must not change. */
export function short(value: number): string {
  for (const [size, unit] of [[1e9, "G"], [1e6, "M"], [1e4, "k"]] as const)
    if (value >= size)
      return (value / (unit === "k" ? 1e3 : size)).toLocaleString(locale(), {
        maximumFractionDigits: value >= 1e5 && unit === "k" ? 0 : 1,
      }) + unit;
  return count(value >= 100 ? Math.round(value) : value);
}

export function bytes(value: number): string {
  let unit = 0;
  while (value >= 1024 && unit < 4) {
    value /= 1024;
    unit++;
  }
  return `${value.toLocaleString(locale(), { maximumFractionDigits: value < 10 && unit > 0 ? 1 : 0 })} ${
    ["B", "KB", "MB", "GB", "TB"][unit]}`;
}

/** The two largest units of a duration in seconds. */
export function duration(seconds: number): string {
  const parts: [number, TextKey][] = [
    [86_400, "unit.days"], [3_600, "unit.hours"], [60, "unit.minutes"], [1, "unit.seconds"]];
  let left = Math.max(0, Math.round(seconds));
  const first = parts.findIndex(([size]) => left >= size);
  if (first < 0) return t("unit.seconds", { n: 0 });
  const said: string[] = [];
  for (const [size, unit] of parts.slice(first, first + 2)) {
    const n = Math.floor(left / size);
    left -= n * size;
    if (n > 0) said.push(t(unit, { n }));
  }
  return said.join(" ");
}

/** A duration as the API writes it, such as 15m, with the unit of the chosen language. */
export function durationText(written: string | null | undefined): string {
  const units: Record<string, TextKey> = {
    d: "unit.days", h: "unit.hours", m: "unit.minutes", s: "unit.seconds",
    ms: "unit.milliseconds" };
  return (written ?? "").replace(/^(\d+)(ms|[dhms])$/, (whole, n: string, name: string) => {
    const unit = units[name];
    return unit ? t(unit, { n: Number(n) }) : whole;
  });
}

/** @returns milliseconds since 1970, or undefined for what is no moment. */
export function moment(value: string | number | null | undefined): number | undefined {
  if (value === null || value === undefined || value === "") return undefined;
  // Numbers are seconds or milliseconds.
  const at = typeof value === "number" ? (value < 1e11 ? value * 1000 : value) : Date.parse(value);
  return Number.isNaN(at) ? undefined : at;
}

export function clock(at: number, seconds = true): string {
  const time = new Date(at).toLocaleTimeString(locale(), {
    hour: "2-digit", minute: "2-digit", ...(seconds ? { second: "2-digit" } : {}), hour12: false });
  if (new Date(at).toDateString() === new Date().toDateString()) return time;
  // Year first, in every language: 03/04 would be two days.
  const day = new Date(at).toLocaleDateString("sv-SE");
  return `${day} ${time}`;
}
