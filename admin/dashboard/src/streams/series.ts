// Finds the numbers in messages, and arranges them for charts.

import type { ChartOf } from "../parts/Chart";
import { t } from "../texts";
import type { StreamMessage } from "./messages";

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

/** Charts for each field, with a line for each topic. The messages ascend in time. */
export function chartsOf(messages: StreamMessage[]): ChartOf[] {
  const charts = new Map<string, ChartOf>();
  const topicsOfField = new Map<string, Map<string, number>>();
  for (const message of messages)
    for (const [field, value] of numbersOf(message)) {
      const { topic } = message;
      const topics = topicsOfField.get(field) ?? new Map<string, number>();
      const number = topics.get(topic) ?? topics.size;
      topicsOfField.set(field, topics.set(topic, number));
      // Further topics continue in another chart.
      const part = Math.floor(number / LINES_MAX) + 1;
      const title = (field || t("readings.value")) + (part > 1 ? ` (${part})` : "");
      const chart = charts.get(`${part} ${field}`) ?? { title, at: [], lines: [], readings: true };
      charts.set(`${part} ${field}`, chart);
      chart.lines[number % LINES_MAX] ??= { label: topic, values: chart.at.map(() => null) };
      chart.at.push(message.ts / 1e6);
      for (const line of chart.lines) line.values.push(line.label === topic ? value : null);
    }
  return [...charts.values()];
}
