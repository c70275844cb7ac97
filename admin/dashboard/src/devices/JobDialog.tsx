// The forms that create a job and that change the settings of a running one.

import { useRef, useState } from "preact/hooks";
import { call, path, withQuery, type Page } from "../api";
import {
  Choice, Dialog, FieldInput, read, STAY_OPEN, type Entered, type Field,
} from "../parts/Dialog";
import { go, link } from "../route";
import { count, t } from "../texts";
import { useAnswer } from "../useAnswer";
import { isObject, parseExact, parseField } from "./json";
import { DeviceSample } from "./JobPreview";
import { ofFilters, ofFields, previewAll, withPilot, type Filters } from "./jobTarget";
import { kindOptions, useKinds, useRemoval } from "./parts";
import type { Job, Preview, StoredFile } from "./types";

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

const referenceTo = (file: string) => `\${file:${file}}`;
const printed = (document: object) => JSON.stringify(document, null, 2);
const templateFor = (file: string) => (file ? printed({ operation: "install", url: referenceTo(file) }) : "");

/** The document after another file was chosen. What the user has typed stays. */
function withFile(text: string, before: string, file: string): string {
  if (text.trim() === "" || text === templateFor(before)) return templateFor(file);
  if (!file || text.includes(referenceTo(file))) return text;
  if (before && text.includes(referenceTo(before))) return text.replaceAll(referenceTo(before), () => referenceTo(file));
  try {
    const document = parseExact(text);
    return isObject(document) && !("url" in document) ? printed({ ...document, url: referenceTo(file) }) : text;
  } catch {
    return text;
  }
}

/** @param entered  the fields from which the target was made */
interface Reach { entered: string; target: Job["target"]; preview: Preview }

function ReachNotice({ of }: { of: Preview }) {
  const limit = of.max_devices_without_approval;
  return (
    <>
      <p class="notice" role="status">
        {t(of.meta.hasnext ? "job.counting" : "job.reach", { n: of.count })}{" "}
        {limit !== null && of.count + of.outside_stages > limit && t("approval.needed")}
      </p>
      {of.stage_sizes && <p>{t("job.stage_sizes", { sizes: of.stage_sizes.map(count).join(" + ") })}</p>}
      {!of.meta.hasnext && of.stage_sizes?.[0] === 0 && <p class="notice bad">{t("job.first_empty")}</p>}
      <DeviceSample of={of} />
    </>
  );
}

/** The first submission counts the devices, and the second one starts the job.
 * @param filters  of a list that has more than a target can have; they replace the target
 * @param owner  the tenant of the file, whose name other tenants may use too; it owns the job
 * @param setsDesired  the job sets a desired state instead of delivering a document
 * @param renews  the document asks the devices to renew their certificates */
export function JobDialog({ target = {}, file = "", owner, filters, setsDesired, renews, close }: {
  target?: Job["target"]; file?: string; owner?: string; filters?: Filters; setsDesired?: boolean;
  renews?: boolean; close: () => void;
}) {
  const kinds = useKinds().value;
  const files = useAnswer<Page<StoredFile>>("files?limit=1000").value?.data.map((x) => x.name) ?? [];
  const [chosen, choose] = useState(file);
  const [reach, showReach] = useState<Reach>();
  const [isRaised, tellRaised] = useState(false);
  const removal = useRemoval();
  // The preset kind is an option from the start. Otherwise a quick save would target all kinds.
  const kindNames = [...new Set(["", target.kind ?? "", ...kindOptions(kinds).map(([name]) => name)])];
  const targetFields: Field[] = [
    { name: "group", label: "device.group", optional: true, value: target.group ?? "", placeholder: "east" },
    { name: "kind", label: "device.kind", optional: true, value: target.kind ?? "", options: kindNames.map((x) => [x, x || t("filter.all")]) },
    { name: "where", label: "job.where", optional: true, value: target.where ?? "",
      placeholder: "reported.firmware != '2.4'", help: "job.where_help" },
    { name: "devices", label: "job.devices", optional: true, value: target.devices?.join(" "), help: "job.devices_help" },
  ];
  const fields: Field[] = [
    { name: "id", label: "key.name", placeholder: "fw-2-4" },
    { name: "description", label: "key.description", optional: true },
    ...(filters ? [] : targetFields),
    { name: "percentages", label: "job.percentages", value: target.devices ? "100" : "10, 100", help: "job.percentages_help" },
    { name: "first_groups", label: "job.first_groups", kind: "area", rows: 2, optional: true, help: "form.lines" },
    ...rolloutFields({ advance_percent: 90, per_minute: renews ? 1_000 : undefined, abort: { failed_percent: 5, min_ended: 20 } }),
    { name: "timeout", label: "job.timeout", optional: true, placeholder: "30m" },
  ];
  if (!setsDesired)
    fields.push({ name: "retries", label: "job.retries", kind: "number", optional: true });
  const [content, label, help] = setsDesired
    ? ["desired", "job.desired", "job.desired_help"] as const
    : ["document", "job.document", "job.document_help"] as const;
  const documentField: Field = {
    name: content, label, kind: "area", help,
    value: renews ? printed({ operation: "renew-certificate" }) : templateFor(file),
    placeholder: setsDesired ? '{"volume": 7}' : '{"operation": "restart"}',
  };
  const documentPlace = useRef<HTMLDivElement>(null);
  const chooseFile = (next: string) => {
    const area = documentPlace.current?.querySelector("textarea");
    if (area) area.value = withFile(area.value, chosen, next);
    choose(next);
  };
  const isCounted = reach !== undefined && !reach.preview.meta.hasnext;
  const create = async (_: Entered, form: HTMLFormElement): Promise<unknown> => {
    const entered = read(form, [...fields, documentField]);
    if (chosen && !`${entered[content]}`.includes(referenceTo(chosen))) throw new Error(t("job.file_unused", { reference: referenceTo(chosen) }));
    const stages = stagesOf(entered);
    const definition = {
      id: entered.id, description: entered.description,
      [content]: parseField(label, `${entered[content]}`),
      stages, ...rolloutOf(entered), timeout: entered.timeout || undefined,
      retries: numberOf(entered.retries ?? ""),
    };
    // A count that arrives after an edit does not confirm the new target.
    const asked = JSON.stringify(
      [entered.id, stages, entered.group, entered.kind, entered.where, entered.devices]);
    if (reach?.entered !== asked || !isCounted) {
      const found = filters ? await ofFilters(filters) : ofFields(
        `${entered.group}`, `${entered.kind}`, `${entered.where}`, wordsOf(entered.devices));
      const ask = (cursor?: string) => call<Preview>("POST", withQuery("job_preview", { cursor, by_stage: stages.length > 1 || undefined }),
        { id: entered.id, namespace: owner || undefined, target: found, stages });
      const show = (preview: Preview) => showReach({ entered: asked, target: found, preview });
      const counted = await previewAll(ask, show, removal);
      const raised = linesOf(entered.first_groups).length === 0 && withPilot(wordsOf(entered.percentages).map(Number), counted);
      if (!raised) return STAY_OPEN;
      (form.elements.namedItem("percentages") as HTMLInputElement).value = raised.join(", ");
      tellRaised(true);
      return create(_, form);
    }
    const made = await call<Job>("POST", "jobs",
      { ...definition, namespace: owner || undefined, target: reach.target });
    return go(link("job", made.id, { namespace: made.namespace }));
  };
  return (
    <Dialog title={t(setsDesired ? "job.add_desired" : "job.add")} wide danger={isCounted}
      button={t(isCounted ? "act.start" : "job.count")} close={close} act={create}>
      {filters && <p class="notice">{t("job.keeps_filters")}</p>}
      <div class="pairs" onInput={() => {
        showReach(undefined);
        tellRaised(false);
      }}>
        {fields.map((field) => <FieldInput field={field} />)}
      </div>
      {!setsDesired && (
        <Choice label="job.file" value={chosen} choose={chooseFile}
          options={[...new Set(["", file, ...files])].map((x) => [x, x || t("job.no_file")])} />
      )}
      <div ref={documentPlace}><FieldInput field={documentField} /></div>
      {reach && isRaised && <p>{t("job.first_raised")}</p>}
      {reach && <ReachNotice of={reach.preview} />}
    </Dialog>
  );
}

export function RolloutDialog({ of, done, close }: { of: Job; done: () => void; close: () => void }) {
  return (
    <Dialog title={of.id} button={t("act.keep")} close={close} fields={rolloutFields(of)}
      act={(entered) => call("PUT", withQuery(path`jobs/${of.id}`, { namespace: of.namespace }),
        { ...rolloutOf(entered), version: of.version }).then(done)}>
      {of.approval?.approved_by && <p>{t("approval.edit_help")}</p>}
    </Dialog>
  );
}
