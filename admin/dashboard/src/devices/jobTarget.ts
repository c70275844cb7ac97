// Finds the target of a new job, and counts its devices.

import { call, withQuery } from "../api";
import type { Reply } from "../replies";
import { t } from "../texts";
import type { Job, TreeLevel } from "./types";

/** The parameters of the list of devices. */
export type Filters = Record<string, string | undefined>;

export interface Reach {
  target: Job["target"];
  count: number;
  /** Otherwise a named device may be counted again with its group and kind. */
  isExact: boolean;
}

/** The most devices that a target can name. */
const NAMES_MAX = 10_000;

/** A target cannot have conditions, so it names the devices that the list has now. */
export async function ofFilters(filters: Filters): Promise<Reach> {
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
  return { target: { devices }, count: devices.length, isExact: true };
}

export async function ofFields(group: string, kind: string, names: string[]): Promise<Reach> {
  const devices = [...new Set(names)];
  if (!group && !kind && devices.length === 0) throw new Error(t("job.no_target"));
  let enabled = 0;
  if (group || kind) {
    const to = withQuery("device_counts", { group, kind, depth: 1, kinds: false });
    const { counts } = await call<TreeLevel>("GET", to);
    enabled = counts.total - counts.disabled;
  }
  return {
    target: {
      group: group || undefined,
      kind: kind || undefined,
      devices: devices.length > 0 ? devices : undefined,
    },
    count: enabled + devices.length,
    isExact: enabled === 0 || devices.length === 0,
  };
}
