// Finds the target of a new job, and counts its devices.

import { call, withQuery } from "../api";
import type { Reply } from "../replies";
import { t } from "../texts";
import type { Job, Preview } from "./types";

/** The parameters of the list of devices. */
export type Filters = Record<string, string | undefined>;

/** The most devices that a target can name. */
const NAMES_MAX = 10_000;

/** A target cannot have all filters of the list, so it names the devices that the list has now. */
export async function ofFilters(filters: Filters): Promise<Job["target"]> {
  const devices: string[] = [];
  let cursor: string | undefined;
  do {
    const to: string = withQuery("devices", { ...filters, cursor, limit: 2_000 });
    const page: Reply<"GET /devices"> = await call("GET", to);
    devices.push(...page.data.map((x) => x.name));
    if (devices.length > NAMES_MAX) throw new Error(t("job.too_many", { n: NAMES_MAX }));
    cursor = page.meta.hasnext ? page.meta.cursor : undefined;
  } while (cursor);
  if (devices.length === 0) throw new Error(t("job.no_devices"));
  return { devices };
}

export function ofFields(group: string, kind: string, where: string,
  names: string[]): Job["target"] {
  if (!group && !kind && !where && names.length === 0) throw new Error(t("job.no_target"));
  return {
    group: group || undefined,
    kind: kind || undefined,
    where: where || undefined,
    devices: names.length > 0 ? [...new Set(names)] : undefined,
  };
}

/** A small job's first percentage may select no device, and the job would then wait for nobody.
 * @returns percentages whose first stage has a device, or undefined if these have one. */
export function withPilot(percentages: number[], { count, stage_sizes, least_percent = 100 }: Preview): number[] | undefined {
  const first = Math.ceil(least_percent);
  return count > 0 && stage_sizes?.[0] === 0 && first > (percentages[0] ?? 100)
    ? [first, ...percentages.filter((x) => x > first)] : undefined;
}

/** Adds up the answers of a preview, each of which covers about a second of searching.
 * @param show  gets the sum so far, whose `meta.hasnext` is false at the end */
export async function previewAll(ask: (cursor?: string) => Promise<Preview>,
  show: (sum: Preview) => void, removal: AbortSignal): Promise<Preview> {
  let sum = await ask();
  show(sum);
  while (sum.meta.hasnext && !removal.aborted) {
    const page = await ask(sum.meta.cursor);
    const data = [...sum.data, ...page.data].slice(0, page.meta.limit);
    const outside_stages = sum.outside_stages + page.outside_stages;
    const stage_sizes = sum.stage_sizes?.map((size, i) => size + (page.stage_sizes?.[i] ?? 0));
    const least_percent = Math.min(sum.least_percent ?? 100, page.least_percent ?? 100);
    sum = { ...page, count: sum.count + page.count, outside_stages, stage_sizes, least_percent, data };
    show(sum);
  }
  return sum;
}
