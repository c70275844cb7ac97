// What users, clients and everybody may publish and subscribe to.

import { useState } from "preact/hooks";
import { call, CallError, path } from "../api";
import { Act, type Entered } from "../parts/Dialog";
import { Filters, List } from "../parts/List";
import { NoMatch } from "../parts/NoMatch";
import { Empty, explain, Failure, say, State } from "../parts/Notice";
import type { Narrow, Reply, RowOf } from "../replies";
import { refine, route } from "../route";
import { mayChange } from "../session";
import { known, t, type TextKey } from "../texts";
import { useAnswer } from "../useAnswer";

type Rule = Narrow<Reply<`GET /${typeof base}/all`>["rules"][number], { qos?: number[]; retain?: string | boolean }>;

type Owned = Narrow<Partial<RowOf<`GET /${typeof base}/users`> & RowOf<`GET /${typeof base}/clients`>>, { rules: Rule[] }>;

const base = "authorization/sources/built_in_database/rules";
const kinds: [kind: string, title: TextKey][] = [["users", "rules.of_users"], ["clients", "rules.of_clients"], ["all", "rules.of_all"]];

const ruleFields = [
  { name: "permission", label: "rule.permission" as const, words: ["allow", "deny"] },
  { name: "action", label: "rule.action" as const, words: ["all", "publish", "subscribe"] },
];
const choices = () => ruleFields.map(({ name, label, words }) => ({
  name, label, options: words.map((word): [string, string] => [word, known(`rule.${word}`) ?? word]) }));
const ruleOf = ({ topic, permission, action }: Entered): Rule => ({
  topic: `${topic}`, permission: permission as Rule["permission"], action: action as Rule["action"] });

function conditionsOf({ qos, retain }: Rule): string[] {
  const levels = [qos ?? []].flat();
  return [
    ...levels.length > 0 && levels.length < 3 ? [t("rule.only_qos", { levels: levels.join(", ") })] : [],
    ...retain === undefined || retain === "all" ? [] : [t(`${retain}` === "true" ? "rule.only_retained" : "rule.only_unretained")]];
}

const ATTEMPTS_MAX = 3;

type Change = (present: Rule[]) => Rule[];

/** Makes one change to the rules that are stored now. The broker refuses it if they change in between. */
async function changeRules(method: string, at: string, change: Change, owner = {}): Promise<unknown> {
  const hasStatus = (problem: unknown, status: number) => problem instanceof CallError && problem.status === status;
  for (let attempt = 1; ; attempt++) {
    const expected = await call<Owned>("GET", at).then((x) => x.rules, (problem) => (hasStatus(problem, 404) ? [] : Promise.reject(problem)));
    try {
      return await call(method, at, { ...owner, rules: change(expected), expected });
    } catch (problem) {
      if (!hasStatus(problem, 409) || attempt === ATTEMPTS_MAX) throw problem;
    }
  }
}

const isSame = (a?: Rule, b?: Rule) => JSON.stringify(a) === JSON.stringify(b);

function Rules_({ of, change }: { of: Rule[]; change: (how: Change) => Promise<unknown> }) {
  /** Where the rule that is shown at an index is now, or -1. */
  const find = (present: Rule[], index: number) => (
    isSame(present[index], of[index]) ? index : present.findIndex((x) => isSame(x, of[index])));
  const raise = (index: number) => change((present) => {
    const at = find(present, index);
    if (at < 1 || !isSame(present[at - 1], of[index - 1])) throw new Error(t("rule.stale"));
    return [...present.slice(0, at - 1), ...present.slice(at - 1, at + 1).reverse(), ...present.slice(at + 1)];
  }).catch((problem: Error) => say(explain(problem)));
  return (
    <ol class="rules">
      {of.map((rule, index) => (
        <li key={JSON.stringify(rule)}>
          <State of={rule.permission} tone={rule.permission === "allow" ? "good" : "bad"} />{" "}
          {known(`rule.${rule.action}`) ?? rule.action} <code>{rule.topic}</code>{" "}
          {conditionsOf(rule).map((text) => <small>{text} </small>)}
          {index > 0 && mayChange() && (
            <button type="button" class="quiet" title={t("rule.up")} aria-label={t("rule.up")} onClick={() => raise(index)}>↑</button>
          )}
          <Act label="act.delete" quiet danger impact="one" title={t("rule.delete_ask", { topic: rule.topic })}
            act={() => change((present) => present.filter((_, i) => i !== find(present, index)))} />
        </li>
      ))}
    </ol>
  );
}

function OfAll() {
  const { value, error, again } = useAnswer<Pick<Owned, "rules">>(`${base}/all`, 5_000);
  const rules = value?.rules ?? [];
  const change = (how: Change) => changeRules("POST", `${base}/all`, how).finally(again);
  return (
    <>
      <Filters of={[]}>
        <Act label="rule.add" text={t("rule.add_help")} fields={[{ name: "topic", label: "subscription.filter" }, ...choices()]}
          act={(entered) => change((present) => [...present, ruleOf(entered)])} />
      </Filters>
      {error && <Failure error={error} again={again} />}
      {!value && !error && <Empty>{t("wait")}</Empty>}
      {value && rules.length === 0 && <Empty>{t("rules.none")}</Empty>}
      <Rules_ of={rules} change={change} />
    </>
  );
}

function OfNames({ kind, turn, again }: { kind: string; turn: number; again: () => void }) {
  const key = kind === "users" ? "username" : "clientid";
  const change = (name: string, how: Change) => changeRules("PUT", `${base}/${kind}/${path`${name}`}`, how, { [key]: name }).finally(again);
  return (
    <List<Owned> id={(x) => x[key] ?? ""} key={kind} of={`${base}/${kind}`} label="rules.title" none="rules.none" turn={turn}
      filters={[{ name: `like_${key}`, label: kind === "users" ? "user.name" : "client.id" }]}
      actions={<Act label="rule.add" text={t("rule.add_help")} fields={[
        { name: "name", label: kind === "users" ? "user.name" : "client.id" },
        { name: "topic", label: "subscription.filter" }, ...choices()]}
        act={(entered) => change(`${entered.name}`, (present) => [...present, ruleOf(entered)])} />}
      columns={[
        { title: kind === "users" ? "user.name" : "client.id", kind: "wide", cell: (x) => <span class="name">{x[key]}</span> },
        { title: "rules.title", kind: "wide", cell: (x) => <Rules_ of={x.rules} change={(how) => change(x[key] ?? "", how)} /> },
      ]} />
  );
}

export function AccessRules() {
  const { query } = route.use();
  const kind = query.of ?? "users";
  const [turn, next] = useState(0);
  const again = () => next((x) => x + 1);
  return (
    <>
      <p class="lead">{t("rules.lead")}</p>
      <div class="tabs" role="tablist">
        {kinds.map(([name, title]) => (
          <button type="button" role="tab" aria-selected={kind === name} onClick={() => refine({ of: name })}>{t(title)}</button>
        ))}
      </div>
      {kind === "all" ? <OfAll /> : <OfNames kind={kind} turn={turn} again={again} />}
      <NoMatch />
    </>
  );
}
