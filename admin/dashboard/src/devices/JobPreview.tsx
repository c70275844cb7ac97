// The devices that a job's target has now.

import { useEffect, useState } from "preact/hooks";
import { call, path, withQuery } from "../api";
import { Failure } from "../parts/Notice";
import { t } from "../texts";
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
