// Finds the numbers in messages, and arranges them for charts.

import type { ChartOf } from "../parts/Chart";
import { t } from "../texts";
import type { StreamMessage } from "./messages";

const CHARTS_MAX = 6;
const LINES_MAX = 6;
const DEPTH_MAX = 4;
/** These fields mostly hold the device's own clock. */
const TIME_FIELD = /(^|\.)(ts|time|timestamp)$/i;

function addNumbers(value: unknown, path: string[], found: [string, number][]): void {
  if (typeof value === "number" && Number.isFinite(value))
    found.push([path.join("."), value]);
  else if (value !== null && typeof value === "object" && !Array.isArray(value)
    && path.length < DEPTH_MAX)
    for (const [name, inner] of Object.entries(value)) addNumbers(inner, [...path, name], found);
}

/** A payload that is a number has the empty field name. */
function numbersOf(message: StreamMessage): [field: string, value: number][] {
  const found: [string, number][] = [];
  try {
    if (message.payload_encoding === "plain") addNumbers(JSON.parse(message.payload), [], found);
  } catch {
    // A payload that is not JSON appears only in the table.
  }
  return found.filter(([field]) => !TIME_FIELD.test(field));
}

/** One chart for each field, with a line for each topic. The messages ascend in time. */
export function chartsOf(messages: StreamMessage[]): ChartOf[] {
  const charts = new Map<string, ChartOf>();
  for (const message of messages)
    for (const [field, value] of numbersOf(message)) {
      if (!charts.has(field) && charts.size < CHARTS_MAX)
        charts.set(field, { title: field || t("readings.value"), at: [], lines: [], readings: true });
      const chart = charts.get(field);
      if (!chart) continue;
      if (!chart.lines.some((x) => x.label === message.topic)) {
        if (chart.lines.length === LINES_MAX) continue;
        chart.lines.push({ label: message.topic, values: chart.at.map(() => null) });
      }
      chart.at.push(message.ts / 1e6);
      for (const line of chart.lines) line.values.push(line.label === message.topic ? value : null);
    }
  return [...charts.values()];
}
