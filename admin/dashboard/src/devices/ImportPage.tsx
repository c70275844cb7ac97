// Imports devices from a CSV file, and shows the reports of recent imports.

import { useEffect, useRef, useState } from "preact/hooks";
import { call, path, withQuery, type Page } from "../api";
import { Sheet } from "../csv";
import { serverText } from "../messages";
import { Act, FieldInput } from "../parts/Dialog";
import { NotUtf8, ReadAsGb18030, uploadError } from "../parts/Encoding";
import { Amount, Empty, Failure, State } from "../parts/Notice";
import { Facts, Table } from "../parts/Table";
import { useTenantField } from "../parts/tenantField";
import { link, refine, route } from "../route";
import { mayChange } from "../session";
import { count, t } from "../texts";
import { useAnswer } from "../useAnswer";
import { Heading, timeText, useRemoval } from "./parts";
import { upload } from "./transfer";
import type { ImportReport } from "./types";

const ERRORS_SHOWN = 100;

function ImportState({ of }: { of: ImportReport }) {
  if (of.state === "running") return <progress max={100} value={of.percent} aria-label={t("drain.progress")} />;
  return <State of={of.state} tone={of.state !== "done" ? "bad" : of.failed > 0 ? "warn" : "good"} />;
}

function ImportForm({ started }: { started: (id: string) => void }) {
  const tenantField = useTenantField("@head-office");
  const [percent, setPercent] = useState<number>();
  const [error, fail] = useState<Error>();
  const removal = useRemoval();
  // The encoding holds for the chosen file, so that its import follows its dry run.
  const last = useRef<{ dryRun?: boolean; encoding?: string }>({});
  const start = async (form: HTMLFormElement | null, dryRun: boolean, encoding = last.current.encoding) => {
    if (!form?.reportValidity()) return;
    last.current = { dryRun, encoding };
    const entered = new FormData(form);
    const file = entered.get("file") as File;
    const to = withQuery("devices/import", { dry_run: dryRun, wait: false, encoding,
      replace_credentials: entered.has("replace_credentials") || undefined, namespace: `${entered.get("namespace") ?? ""}` });
    fail(undefined);
    setPercent(0);
    try {
      started((await upload<ImportReport>("POST", to, file, setPercent, removal)).id);
    } catch (problem) {
      fail(uploadError(problem as Error, file));
    }
    setPercent(undefined);
  };
  return (
    <form onSubmit={(event) => event.preventDefault()}>
      <p class="lead">{t("import.lead")}</p>
      <fieldset class="beside" disabled={percent !== undefined}>
        <label class="field">
          <span>{t("file.label")}</span>
          <input type="file" name="file" required onChange={() => { last.current = {}; fail(undefined); }} />
        </label>
        {tenantField.map((field) => <FieldInput field={field} />)}
        <FieldInput field={{ name: "replace_credentials", label: "import.replace_credentials", kind: "check" }} />
        <button type="button" onClick={(event) => start(event.currentTarget.form, true)}>{t("import.dry_run")}</button>
        <button type="button" class="main" onClick={(event) => start(event.currentTarget.form, false)}>{t("import.start")}</button>
      </fieldset>
      {percent !== undefined && <p>{t("import.uploading")} <progress max={100} value={percent} aria-label={t("drain.progress")} /></p>}
      {error && <Failure error={error} />}
      {error instanceof NotUtf8 && <ReadAsGb18030 act={(form) => start(form, last.current.dryRun ?? true, "gb18030")} />}
    </form>
  );
}

function Report({ id, ended }: { id: string; ended: () => void }) {
  const at = path`device_imports/${id}`;
  const [polls, poll] = useState(true);
  const { value: x, error, again } = useAnswer<ImportReport>(polls ? at : undefined, 1_000);
  useEffect(() => {
    if (!x || x.state === "running") return;
    poll(false);
    ended();
  }, [x?.state]);
  const errors = x?.errors?.map((row) => ({ ...row, message: serverText(row.message) })) ?? [];
  return (
    <section class="report">
      {error && <Failure error={error} again={again} />}
      {!x && !error && <Empty>{t("wait")}</Empty>}
      {x && (
        <>
          <div class="head">
            <h2>{t(x.dry_run ? "import.dry_report" : "import.report")}</h2>
            <ImportState of={x} />
            {x.state === "running" && <Act label="act.stop" quiet text={t("import.stop_help")} act={() => call("DELETE", at)} done={again} />}
          </div>
          {x.error && <Failure error={new Error(x.error)} />}
          {x.warnings?.map((text) => <p class="notice">{serverText(text)}</p>)}
          <Facts of={[
            ["import.rows", count(x.rows)],
            ["import.created", count(x.created)],
            ["import.updated", count(x.updated)],
            [x.dry_run ? "import.would_disconnect" : "import.disconnected",
              x.disconnected === undefined ? undefined : <Amount of={x.disconnected} tone="bad" />],
            ["import.unchanged", count(x.unchanged)],
            ["import.failed", <Amount of={x.failed} tone="bad" />],
            ["import.groups", count(x.groups_created)],
            ["import.encoding", x.encoding],
          ]} />
          {errors.length > 0 && <Table id={(row) => `${row.line}`} label="import.failed" rows={errors.slice(0, ERRORS_SHOWN)} columns={[
            { title: "import.line", cell: (row) => row.line },
            { title: "key.name", cell: (row) => <span class="name">{row.name}</span> },
            { title: "alarm.message", kind: "wide", cell: (row) => <span class="payload">{row.message}</span> },
          ]} />}
          {errors.length > 0 && (
            <p class="count">
              {t("node.part", { n: Math.min(errors.length, ERRORS_SHOWN), total: x.failed })}{" "}
              <button type="button" class="quiet" onClick={() => new Sheet().add(errors).save("import-errors", errors.length >= x.failed)}>{t("act.save")}</button>
              {errors.length < x.failed && t("import.errors_cut", { n: errors.length })}
            </p>
          )}
        </>
      )}
    </section>
  );
}

export function ImportPage() {
  const { query } = route.use();
  const { value, error, again } = useAnswer<Page<ImportReport>>("device_imports", 5_000);
  return (
    <>
      <Heading list="devices" name={t("import.start")} />
      {mayChange() && <ImportForm started={(id) => refine({ id })} />}
      {query.id && <Report key={query.id} id={query.id} ended={again} />}
      {error && <Failure error={error} again={again} />}
      {value && value.data.length > 0 && (
        <>
          <h2>{t("import.recent")}</h2>
          <Table<ImportReport> id={(x) => x.id} label="import.recent" rows={value.data} columns={[
            { title: "backup.started", kind: "wide", cell: (x) => (
              <><a href={link("device-import", "", { id: x.id })}>{timeText(x.started_at)}</a> {x.dry_run && <small>{t("import.dry_run")}</small>}</>) },
            { title: "client.state", cell: (x) => <ImportState of={x} /> },
            { title: "import.rows", kind: "number", cell: (x) => count(x.rows) },
            { title: "import.failed", kind: "number", cell: (x) => <Amount of={x.failed} tone="bad" /> },
          ]} />
        </>
      )}
    </>
  );
}
