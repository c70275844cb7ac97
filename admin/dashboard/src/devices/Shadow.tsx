// The desired state of a device beside its reported state.

import { call, CallError, path, send, withQuery } from "../api";
import { Act, Choice, Dialog, type Entered } from "../parts/Dialog";
import { Badge, Empty, Failure } from "../parts/Notice";
import { Table } from "../parts/Table";
import type { Narrow, Reply } from "../replies";
import { refine, route } from "../route";
import { t } from "../texts";
import { useAnswer } from "../useAnswer";
import { difference, isObject, leavesOf, parseExact, parseField, valueAt, type JsonObject } from "./json";
import { DialogButton, timeText } from "./parts";

/** A shadow that does not exist has version 0. */
type ShadowDocument = Narrow<Pick<Reply<"GET /devices/{device}/shadow">, "state" | "metadata" | "version">,
  { state: Partial<Record<"desired" | "reported" | "delta", JsonObject>>; metadata?: JsonObject }>;

async function loadShadow(at: string, signal: AbortSignal): Promise<ShadowDocument> {
  try {
    return parseExact(await (await send("GET", at, undefined, signal)).text()) as ShadowDocument;
  } catch (problem) {
    if (problem instanceof CallError && problem.status === 404) return { state: {}, version: 0 };
    throw problem;
  }
}

/** Sends only the changed keys, and no version: each report of the device raises the version. */
function DesiredDialog({ at, desired, done, close }: { at: string; desired: JsonObject; done: () => void; close: () => void }) {
  const save = async (entered: Entered) => {
    const wanted = parseField("shadow.desired", `${entered.desired}`);
    if (!isObject(wanted)) throw new Error(t("shadow.no_object"));
    const changes = difference(desired, wanted);
    try {
      if (Object.keys(changes).length > 0) await call("POST", at, { state: { desired: changes } });
    } catch (problem) {
      // The detail names the key that the kind's schema refuses.
      if (problem instanceof CallError && problem.details.detail) problem.message += `: ${problem.details.detail}`;
      throw problem;
    }
    done();
  };
  return (
    <Dialog title={t("shadow.edit")} wide button={t("act.keep")} close={close} act={save} fields={[
      { name: "desired", label: "shadow.desired", kind: "area", rows: 12, value: JSON.stringify(desired, null, 2), help: "shadow.edit_help" }]} />
  );
}

function Comparison({ of: { state, metadata } }: { of: ShadowDocument }) {
  const leaves = [...leavesOf(state.desired ?? {}), ...leavesOf(state.reported ?? {})];
  const rows = [...new Map(leaves.map((keys) => [JSON.stringify(keys), keys]))].sort().map(([, keys]) => keys);
  const isPending = (keys: string[]) => valueAt(state.delta, keys) !== undefined;
  const cell = (section: "desired" | "reported") => (keys: string[]) => {
    const value = valueAt(state[section], keys);
    if (value === undefined) return "";
    // An array has a timestamp for each element.
    const timestamp = valueAt([valueAt(metadata, [section, ...keys])].flat()[0], ["timestamp"]);
    return (
      <>
        <code class="payload">{JSON.stringify(value)}</code>
        {typeof timestamp === "number" && <small class="detail">{timeText(timestamp)}</small>}
      </>
    );
  };
  return (
    <Table<string[]> id={(keys) => JSON.stringify(keys)} label="shadow.title" rows={rows} tone={(keys) => (isPending(keys) ? "warn" : undefined)}
      columns={[
        { title: "shadow.key", kind: "wide", cell: (keys) => <code>{keys.join(".")}</code> },
        { title: "shadow.desired", cell: cell("desired") },
        { title: "shadow.reported", cell: cell("reported") },
        { title: "", kind: "act", cell: (keys) => isPending(keys) && <Badge tone="warn">{t("shadow.pending")}</Badge> },
      ]} />
  );
}

function OneShadow({ at }: { at: string }) {
  const { value, error, again } = useAnswer(at, 2_000, (signal) => loadShadow(at, signal));
  return (
    <>
      {error && <Failure error={error} again={again} />}
      {!value && !error && <Empty>{t("wait")}</Empty>}
      {value && (
        <>
          {value.state.desired || value.state.reported ? <Comparison of={value} /> : <Empty>{t("shadow.none")}</Empty>}
          <div class="head below">
            <DialogButton label="shadow.edit" dialog={(close) => (
              <DesiredDialog at={at} desired={value.state.desired ?? {}} done={again} close={close} />)} />
            {value.version > 0 && <Act label="shadow.delete" quiet danger text={t("shadow.delete_help")} impact="one" act={() => call("DELETE", at)} done={again} />}
            {value.version > 0 && <span class="help">{t("shadow.version", { n: value.version })}</span>}
          </div>
        </>
      )}
    </>
  );
}

export function Shadow({ device }: { device: string }) {
  const { query } = route.use();
  const chosen = query.shadow ?? "";
  const named = useAnswer<Reply<"GET /devices/{device}/shadows">>(path`devices/${device}/shadows`, 10_000).value?.data ?? [];
  const names = [...new Set(["", ...named, chosen])];
  return (
    <>
      {names.length > 1 && (
        <div class="beside">
          <Choice label="shadow.title" value={chosen} options={names.map((x) => [x, x || t("shadow.classic")])} choose={(shadow) => refine({ shadow })} />
        </div>
      )}
      <OneShadow key={chosen} at={withQuery(path`devices/${device}/shadow`, { name: chosen })} />
    </>
  );
}
