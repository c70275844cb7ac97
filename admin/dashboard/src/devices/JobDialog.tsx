// The forms that create a job and that change the settings of a running one.

import { useState } from "preact/hooks";
import { call, path, withQuery, type Page } from "../api";
import {
  Choice, Dialog, FieldInput, read, STAY_OPEN, type Entered, type Field,
} from "../parts/Dialog";
import { go, link } from "../route";
import { ownTenant } from "../session";
import { t } from "../texts";
import { useAnswer } from "../useAnswer";
import { parseField } from "./json";
import { ofFilters, ofFields, type Filters, type Reach } from "./jobTarget";
import { kindOptions, useKinds } from "./parts";
import type { Job, StoredFile } from "./types";

const numberOf = (entered: unknown) => (entered === "" ? null : Number(entered));

/** A group's name may have spaces and commas, so only a line break separates two. */
const linesOf = (entered: unknown) => `${entered}`.split("\n").map((x) => x.trim()).filter(Boolean);
const wordsOf = (entered: unknown) => `${entered}`.match(/[^\s,，;%]+/g) ?? [];

type Rollout = Partial<Pick<Job, "advance_percent" | "per_minute" | "window" | "abort">>;

/** The settings that can be changed while a job runs. */
function rolloutFields(of: Rollout): Field[] {
  const number = (value?: number | null) => ({ kind: "number", optional: true, value: `${value ?? ""}` } as const);
  return [
    { name: "advance_percent", label: "job.advance_percent", ...number(of.advance_percent), step: "any", help: "job.advance_help" },
    { name: "per_minute", label: "job.per_minute", ...number(of.per_minute), help: "tenant.limit_help" },
    { name: "failed_percent", label: "job.failed_percent", ...number(of.abort?.failed_percent), step: "any", help: "job.failed_percent_help" },
    { name: "min_ended", label: "job.min_ended", ...number(of.abort?.min_ended) },
    { name: "window", label: "job.window", optional: true, value: of.window ?? "", placeholder: "22:00-05:00+08:00" },
  ];
}

/** An empty field becomes null, which switches its setting off. */
function rolloutOf(entered: Entered): object {
  return {
    advance_percent: numberOf(entered.advance_percent),
    per_minute: numberOf(entered.per_minute),
    window: entered.window || null,
    abort: entered.failed_percent === "" ? null
      : { failed_percent: numberOf(entered.failed_percent), min_ended: numberOf(entered.min_ended) },
  };
}

function stagesOf(entered: Entered): object[] {
  const groups = linesOf(entered.first_groups);
  const percentages = wordsOf(entered.percentages).map(Number);
  if (percentages.some(Number.isNaN)) throw new Error(t("job.percentages_help"));
  return [...(groups.length > 0 ? [{ groups }] : []), ...percentages.map((percent) => ({ percent }))];
}

const documentFor = (file: string) => JSON.stringify(
  file ? { operation: "install", url: `\${file:${file}}` } : { operation: "" }, null, 2);

/** The first submission counts the devices, and the second one starts the job.
 * @param filters  of a list that has more than a group and a kind; they replace the target
 * @param owner  the tenant of the file, whose name other tenants may use too; it owns the job */
export function JobDialog({ target = {}, file = "", owner, filters, close }: {
  target?: Job["target"]; file?: string; owner?: string; filters?: Filters; close: () => void;
}) {
  const kinds = useKinds().value;
  const files = useAnswer<Page<StoredFile>>("files?limit=1000").value?.data.map((x) => x.name) ?? [];
  const [chosen, choose] = useState(file);
  const [reach, showReach] = useState<Reach & { entered: string }>();
  // The preset kind is an option from the start. Otherwise a quick save would target all kinds.
  const kindNames = [...new Set(["", target.kind ?? "", ...kindOptions(kinds).map(([name]) => name)])];
  const targetFields: Field[] = [
    { name: "group", label: "device.group", optional: true, value: target.group ?? "", placeholder: "east" },
    { name: "kind", label: "device.kind", optional: true, value: target.kind ?? "", options: kindNames.map((x) => [x, x || t("filter.all")]) },
    { name: "devices", label: "job.devices", optional: true, value: target.devices?.join(" "), help: "job.devices_help" },
  ];
  const fields: Field[] = [
    { name: "id", label: "key.name", placeholder: "fw-2-4" },
    { name: "description", label: "key.description", optional: true },
    ...(filters ? [] : targetFields),
    { name: "percentages", label: "job.percentages", value: target.devices ? "100" : "10, 100", help: "job.percentages_help" },
    { name: "first_groups", label: "job.first_groups", kind: "area", rows: 2, optional: true, help: "form.lines" },
    ...rolloutFields({ advance_percent: 90, abort: { failed_percent: 5, min_ended: 20 } }),
    { name: "timeout", label: "job.timeout", optional: true, placeholder: "30m" },
    { name: "retries", label: "job.retries", kind: "number", optional: true },
  ];
  const documentField: Field = { name: "document", label: "job.document", kind: "area", value: documentFor(chosen), help: "job.document_help" };
  const create = async (_: Entered, form: HTMLFormElement) => {
    const entered = read(form, [...fields, documentField]);
    const definition = {
      id: entered.id, description: entered.description, document: parseField("job.document", `${entered.document}`),
      stages: stagesOf(entered), ...rolloutOf(entered), timeout: entered.timeout || undefined, retries: numberOf(entered.retries),
    };
    // A count that arrives after an edit does not confirm the new target.
    const asked = JSON.stringify([entered.group, entered.kind, entered.devices]);
    if (reach?.entered !== asked) {
      const found = await (filters ? ofFilters(filters)
        : ofFields(`${entered.group}`, `${entered.kind}`, wordsOf(entered.devices)));
      // The head office counts the devices of all tenants.
      const isExact = found.isExact && (!owner || owner === ownTenant());
      showReach({ ...found, isExact, entered: asked });
      return STAY_OPEN;
    }
    const made = await call<Job>("POST", "jobs",
      { ...definition, namespace: owner || undefined, target: reach.target });
    return go(link("job", made.id, { namespace: made.namespace }));
  };
  return (
    <Dialog title={t("job.add")} wide danger={Boolean(reach)}
      button={t(reach ? "act.start" : "job.count")} close={close} act={create}>
      {filters && <p class="notice">{t("job.keeps_filters")}</p>}
      <div class="pairs" onInput={() => showReach(undefined)}>
        {fields.map((field) => <FieldInput field={field} />)}
      </div>
      <Choice label="job.file" value={chosen} choose={choose}
        options={[...new Set(["", file, ...files])].map((x) => [x, x || t("job.no_file")])} />
      <FieldInput key={chosen} field={documentField} />
      {reach && (
        <p class="notice" role="status">
          {t(reach.isExact ? "job.reach" : "job.reach_at_most", { n: reach.count })}
        </p>
      )}
    </Dialog>
  );
}

export function RolloutDialog({ of, done, close }: { of: Job; done: () => void; close: () => void }) {
  return (
    <Dialog title={of.id} button={t("act.keep")} close={close} fields={rolloutFields(of)}
      act={(entered) => call("PUT", withQuery(path`jobs/${of.id}`, { namespace: of.namespace }),
        { ...rolloutOf(entered), version: of.version }).then(done)} />
  );
}
