// One data rule, or a new one: what it has done, its statement with a test, its actions.

import { useRef, useState } from "preact/hooks";
import { call, CallError, path } from "../api";
import { Backlog } from "../data/Backlog";
import { RuleActions } from "../data/RuleActions";
import { RuleTest } from "../data/RuleTest";
import { SqlEditor, useChecked } from "../data/SqlEditor";
import { RuleState } from "../data/Status";
import type { Counters, DataRule, Draft } from "../data/types";
import { serverText } from "../messages";
import { Act, Dialog } from "../parts/Dialog";
import { Amount, Badge, Empty, Failure, say } from "../parts/Notice";
import { Facts } from "../parts/Table";
import { Unsaved } from "../parts/Unsaved";
import { go, leave, link, route } from "../route";
import { mayChange } from "../session";
import { count, t, type TextKey } from "../texts";
import { useAnswer } from "../useAnswer";

const blank: Draft = { id: "", description: "", sql: 'SELECT\n  *\nFROM\n  "t/#"', actions: [], store_qos0: false };

const titles: Record<keyof Draft, TextKey> = {
  id: "setting.name", description: "setting.description", sql: "setting.sql", actions: "actions.title", store_qos0: "data_rule.qos0" };

type Change = Partial<DataRule>;

function Figures({ id }: { id: string }) {
  const { value, again } = useAnswer<Counters>(path`rules/${id}/metrics`, 2_000);
  const of = (name: string) => value?.metrics[name] ?? 0;
  if (!value) return null;
  return (
    <div class="tally">
      <Facts of={[
        ["counter.matched", count(of("matched"))],
        ["counter.rate", count(of("matched.rate"))],
        ["counter.passed", count(of("passed"))],
        ["counter.no_result", count(of("failed.no_result"))],
        ["counter.failed.exception", <Amount of={of("failed.exception")} tone="bad" />],
        ["counter.success", count(of("actions.success"))],
        ["counter.actions.failed", <Amount of={of("actions.failed")} tone="bad" />],
        ["counter.dropped", <Amount of={of("actions.discarded")} tone="bad" />],
      ]} />
      <Act label="counter.reset" quiet act={() => call("PUT", path`rules/${id}/metrics/reset`)} done={again} />
      {value.last_failure && <p class="notice"><b>{t("data_rule.last_failure")}</b> {serverText(value.last_failure)}</p>}
    </div>
  );
}

function Editor({ of: rule, save }: { of?: DataRule; save: (change: Change) => Promise<void> }) {
  // Only what was touched, so that the rest follows what others change meanwhile.
  const [edits, setEdits] = useState<Partial<Draft>>({});
  const [error, fail] = useState<Error>();
  const [busy, work] = useState(false);
  const saved = rule ?? blank;
  const draft = { ...saved, ...edits };
  const fixed = !mayChange() || rule?.from_file === true;
  const checked = useChecked(draft, rule, mayChange());
  // The stored value of each field when its edit began.
  const base = useRef<Partial<Draft>>({});
  const touched = Object.keys(edits) as (keyof Draft)[];
  const edit = (more: Partial<Draft>) => {
    for (const name of Object.keys(more) as (keyof Draft)[])
      if (!(name in edits)) Object.assign(base.current, { [name]: saved[name] });
    setEdits((before) => ({ ...before, ...more }));
  };
  const change = async (id: string) => {
    const present = await call<DataRule>("GET", path`rules/${id}`);
    const stale = touched.filter((name) => JSON.stringify(present[name]) !== JSON.stringify(base.current[name]));
    base.current = present;
    if (stale.length > 0) throw new Error(t("form.stale", { names: stale.map((name) => t(titles[name])).join(", ") }));
    await save(edits);
  };
  const discard = () => {
    setEdits({});
    fail(undefined);
  };
  const submit = () => {
    work(true);
    fail(undefined);
    (rule ? change(rule.id) : save({ ...draft, id: draft.id || undefined })).then(discard, fail).finally(() => work(false));
  };
  const text = (name: "id" | "description") => (
    <label class="field">
      <span>{t(titles[name])}</span>
      <input name={name} value={draft[name]} readOnly={fixed} autocomplete="off" onInput={(event) => edit({ [name]: event.currentTarget.value })} />
    </label>
  );
  return (
    <>
      <div class="halves">
        <div>
          {!rule && text("id")}
          <SqlEditor sql={draft.sql} checked={checked} fixed={fixed} change={(sql) => edit({ sql })} />
          {text("description")}
          <label class="check">
            <span>{t("data_rule.qos0")}</span>
            <input type="checkbox" name="store_qos0" checked={draft.store_qos0} disabled={fixed}
              onChange={(event) => edit({ store_qos0: event.currentTarget.checked })} />
            <small>{t("data_rule.qos0_help")}</small>
          </label>
        </div>
        {mayChange() && <RuleTest sql={draft.sql} from={checked.from[0]} take={fixed ? undefined : (sql) => edit({ sql })} />}
      </div>
      <RuleActions actions={draft.actions} change={fixed ? undefined : (actions) => edit({ actions })} />
      {!fixed && (
        <div class="saving">
          {error && <Failure error={error} />}
          <button type="button" class="main" disabled={busy} onClick={submit}>{t("data_rule.save")}</button>{" "}
          {touched.length > 0 && (
            <><button type="button" onClick={discard}>{t("act.cancel")}</button> <Badge tone="warn">{t("data_rule.unsaved")}</Badge></>)}
        </div>
      )}
      {touched.length > 0 && !busy && <Unsaved />}
    </>
  );
}

/** A change that would give up waiting messages, until the person has decided. */
interface Question {
  answer: (discard: boolean) => void;
}

export function DataRulePage() {
  const { subject: id } = route.use();
  const at = path`rules/${id}`;
  const { value: rule, error, again, replace } = useAnswer<DataRule>(id ? at : undefined, 5_000);
  const [question, ask] = useState<Question>();
  const put = async (change: Change) => {
    const now = await call<DataRule>("PUT", at, change).catch(async (problem: Error) => {
      const waiting = problem instanceof CallError && problem.code === "MESSAGES_WAITING";
      if (!waiting) throw problem;
      if (!await new Promise((answer) => ask({ answer }))) throw new Error(t("data_rule.unchanged"));
      return call<DataRule>("PUT", `${at}?discard=true`, change);
    });
    replace(now);
    say(t("data_rule.saved"));
  };
  const create = async (draft: Change) => go(link("data-rule", (await call<DataRule>("POST", "rules", draft)).id));
  return (
    <>
      <div class="head">
        <h1><a href={link("data-rules")}>{t("data_rules.title")}</a> {id ? <span class="name">{id}</span> : t("data_rule.add")}</h1>
        {rule && <RuleState of={rule} />}
        {rule && !rule.from_file && (
          <span class="actions">
            <Act label={rule.enable ? "act.disable" : "act.enable"} title={id} text={rule.enable && t("data_rule.disable_help")}
              act={() => put({ enable: !rule.enable })} />
            <Act label="act.delete" danger title={t("resource.delete_ask", { id })} text={t("data_rule.delete_help")}
              impact={["rules delete", { id }]} act={() => call("DELETE", at)} done={() => leave(link("data-rules"))} />
          </span>
        )}
      </div>
      {error && <Failure error={error} again={again} />}
      {rule?.from_file && <p class="notice">{t("data_rule.of_file")}</p>}
      {rule?.stopped && <p class="notice bad"><b>{t("data_rule.stopped")}</b> {serverText(rule.stopped)}</p>}
      {rule && <Backlog of={rule} />}
      {rule && <Figures id={id} />}
      {rule || !id ? <Editor of={rule} save={rule ? put : create} /> : !error && <Empty>{t("wait")}</Empty>}
      {question && (
        <Dialog danger title={t("data_rule.discard_ask")} impact={["rules change", { id }]}
          button={t("data_rule.discard")} act={async () => question.answer(true)} close={() => {
          question.answer(false);
          ask(undefined);
        }}><p>{t("data_rule.discard_help")}</p></Dialog>
      )}
    </>
  );
}
