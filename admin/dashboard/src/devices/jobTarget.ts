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

/** Adds up the answers of a preview, each of which covers about a second of searching.
 * @param show  gets the sum so far, whose `meta.hasnext` is false at the end */
export async function previewAll(ask: (cursor?: string) => Promise<Preview>,
  show: (sum: Preview) => void, removal: AbortSignal): Promise<void> {
  let sum = await ask();
  show(sum);
  while (sum.meta.hasnext && !removal.aborted) {
    const page = await ask(sum.meta.cursor);
    const data = [...sum.data, ...page.data].slice(0, page.meta.limit);
    const outside_stages = sum.outside_stages + page.outside_stages;
    sum = { ...page, count: sum.count + page.count, outside_stages, data };
    show(sum);
  }
}
