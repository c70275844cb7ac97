// The approval of a job by a second person, and the rule that demands it.

import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { call, path, withQuery } from "../api";
import { Choice, Dialog, FieldInput, read, STAY_OPEN, type Entered, type Field } from "../parts/Dialog";
import { Failure } from "../parts/Notice";
import { useTenantField } from "../parts/tenantField";
import { isUser, mayChange, session } from "../session";
import { t } from "../texts";
import type { Person } from "../types";
import { useAnswer } from "../useAnswer";
import { DialogButton } from "./parts";
import { Difference, Roster } from "./Review";
import type { ApprovalRule, Job } from "./types";

/** Whether the broker would refuse the user's approval, which has to be a second person's. */
export function hasHandIn({ approval, status }: Job): boolean {
  const first = status === "awaiting_approval" ? approval?.first_approved_by : undefined;
  return isUser() && [...approval?.requested_by ?? [], ...approval?.proposal?.by ?? [], first].includes(`user ${session.get()?.name}`);
}

/** Lists persons. An administrator also sees the readable names of users of single sign-on. */
export function Persons({ of }: { of: string[] }) {
  const asks = isUser() && mayChange() && of.some((x) => x.startsWith("user oidc:"));
  const users = useAnswer<Person[]>(asks ? "users" : undefined).value;
  return <>{of.map((person) => {
    const name = users?.find((x) => `user ${x.username}` === person)?.display_name;
    return name ? `${person} (${name})` : person;
  }).join(", ")}</>;
}

/** What the job waits for, or undefined if it does not wait for an approval. */
export function approvalText({ approval, status, ended_at }: Job): string | undefined {
  if (approval?.status === "counting" && !ended_at) return t("approval.counting");
  if (approval?.proposal && status !== "awaiting_approval") return t("approval.change_waits");
  if (!approval || status !== "awaiting_approval") return undefined;
  const needsTwo = approval.requested_by.length === 0 && !approval.first_approved_by;
  const text = t(needsTwo ? "approval.needs_two" : "approval.waits", { n: approval.devices ?? 0 });
  return approval.due_to_other_jobs ? `${text} ${t("approval.other_jobs")}` : text;
}

/** The dialog sends the code that the page had when it was opened.
 * @param children  the job's settings and stages */
export function ApproveButton({ of: job, done, children }: {
  of: Job; done: () => void; children: ComponentChildren;
}) {
  if (!isUser() || !job.approval || hasHandIn(job)) return null;
  const { code, devices = 0 } = job.approval;
  const isChangeOnly = job.status !== "awaiting_approval";
  const at = withQuery(path`jobs/${job.id}/approve`, { namespace: job.namespace });
  return (
    <DialogButton label="approval.approve" dialog={(close) => (
      <Dialog title={job.id} danger wide button={t("approval.approve")} close={close}
        fields={isChangeOnly ? [] : [{ name: "max_devices", label: "approval.max_devices", kind: "number",
          value: `${devices}`, help: "approval.max_devices_help" }]}
        act={(entered) => call("POST", at,
          { code, max_devices: isChangeOnly ? undefined : Number(entered.max_devices) }).then(done)}>
        <p>{t("approval.ask", { n: devices })}</p>
        <code class="payload">{JSON.stringify(job.desired ?? job.document, null, 2)}</code>
        {children}
        <Roster of={job} />
        <Difference of={job} />
      </Dialog>
    )} />
  );
}

const ruleText = (rule: ApprovalRule) => `${rule.effective_max_devices === null ? t("approval.off")
  : t("approval.on", { n: rule.effective_max_devices })} ${proposalText(rule)}`;

function RuleDialog({ of: own, done, close }: {
  of: ApprovalRule; done: () => void; close: () => void;
}) {
  const [tenants] = useTenantField();
  const [namespace, choose] = useState(own.namespace);
  const at = withQuery("job_approval", { namespace });
  const { value = own, error, replace } = useAnswer<ApprovalRule>(at);
  const rule = value.namespace === namespace ? value : undefined;
  const limit: Field = { name: "max_devices", label: "approval.limit", kind: "number", optional: true,
    value: `${rule?.max_devices ?? ""}`, help: "approval.limit_help" };
  const save = async (_: Entered, form: HTMLFormElement) => {
    if (!rule) return STAY_OPEN;
    const { max_devices } = read(form, [limit]);
    const saved = await call<ApprovalRule>("PUT", at, { max_devices: max_devices === "" ? null : Number(max_devices) });
    replace(saved);
    done();
    // The page shows only the caller's own rule.
    return saved.namespace !== own.namespace && saved.proposal ? STAY_OPEN : undefined;
  };
  return (
    <Dialog title={t("approval.rule")} button={t("act.keep")} close={close} act={save}>
      {tenants?.options && <Choice label="tenant.name" value={namespace} options={tenants.options} choose={choose} />}
      {error && <Failure error={error} />}
      <p class={rule?.proposal ? "notice" : ""} role="status">{rule ? ruleText(rule) : !error && t("wait")}</p>
      {rule && <FieldInput key={namespace} field={limit} />}
    </Dialog>
  );
}

function proposalText({ proposal }: ApprovalRule): string {
  if (!proposal) return "";
  const name = proposal.by;
  return proposal.max_devices === null ? t("approval.proposed_off", { name })
    : t("approval.proposed", { name, n: proposal.max_devices });
}

export function ApprovalRuleLine() {
  const { value: rule, again } = useAnswer<ApprovalRule>("job_approval", 10_000);
  if (!rule) return null;
  return (
    <p class={rule.proposal ? "notice" : "lead"}>
      {ruleText(rule)}{" "}
      <DialogButton label="approval.rule" quiet
        dialog={(close) => <RuleDialog of={rule} done={again} close={close} />} />
    </p>
  );
}
