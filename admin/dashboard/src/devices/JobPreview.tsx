// The devices that a job's target has now.

import { useEffect, useState } from "preact/hooks";
import { call, path, withQuery } from "../api";
import { Failure } from "../parts/Notice";
import { t } from "../texts";
import { useAnswer } from "../useAnswer";
import { previewAll } from "./jobTarget";
import { useRemoval } from "./parts";
import type { Job, Preview } from "./types";

export function DeviceSample({ of }: { of: Preview }) {
  const names = of.data.map((x) => x.name).join(", ");
  return (
    <>
      <p class="why">{names}{of.count > of.data.length && ", …"}</p>
      {of.outside_stages > 0 && <p>{t("job.outside_stages", { n: of.outside_stages })}</p>}
    </>
  );
}

function CurrentDevices({ of: { id, namespace } }: { of: Job }) {
  const [preview, show] = useState<Preview>();
  const [error, fail] = useState<Error>();
  const removal = useRemoval();
  useEffect(() => {
    const ask = (cursor?: string) =>
      call<Preview>("GET", withQuery(path`jobs/${id}/preview`, { namespace, cursor }));
    previewAll(ask, show, removal).catch(fail);
  }, []);
  if (error) return <Failure error={error} />;
  if (!preview) return <p>{t("wait")}</p>;
  return (
    <>
      <p>{t(preview.meta.hasnext ? "job.counting" : "job.target_has", { n: preview.count })}</p>
      <DeviceSample of={preview} />
    </>
  );
}

/** The devices of each stage; undefined while they are being counted.
 * A stage's counts lack the devices that it has not queued yet. */
export function useStageSizes({ id, namespace, status, target, stage, stages }: Job): (number | undefined)[] {
  const isKnown = status === "completed" || stages.every((x) => x.devices !== undefined);
  const to = withQuery(path`jobs/${id}/preview`, { namespace, limit: 1, by_stage: stages.length > 1 || Boolean(target.where) });
  const { value } = useAnswer(isKnown ? undefined : `${to} ${stage}`, 0, (signal) => previewAll(
    (cursor) => call<Preview>("GET", withQuery(to, { cursor }), undefined, signal), () => undefined, signal));
  return stages.map(({ devices, counts }, i) => {
    const size = status === "completed" ? counts.total : devices ?? value?.stage_sizes?.[i] ?? value?.count;
    return size === undefined ? undefined : Math.max(size, counts.total);
  });
}

/** A search is costly, so it begins when the section is opened. */
export function TargetDevices({ of }: { of: Job }) {
  const [isOpen, open] = useState(false);
  return (
    <details class="below" onToggle={(event) => open(event.currentTarget.open)}>
      <summary>{t("job.target_devices")}</summary>
      {isOpen && <CurrentDevices of={of} />}
    </details>
  );
}
