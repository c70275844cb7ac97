// The settings of one section. Their changes are saved together, because some depend on each other.

import { useEffect, useRef, useState } from "preact/hooks";
import { call, CallError, path } from "../api";
import { serverText } from "../messages";
import { Badge, explain, say } from "../parts/Notice";
import { link } from "../route";
import { mayChange } from "../session";
import { known, t } from "../texts";
import { nameIn, written, type Declared, type Schema, type Translate } from "./schema";
import { differ, draftOf, isChange, SettingInput, valueOf, type Draft, type Edit } from "./SettingInput";

/** Shows the parts between backticks as code. */
const withCode = (text: string) => text.split("`").map((part, i) => (i % 2 === 1 ? <code>{part}</code> : part));

function allowed({ type, min, max, unit, none, choices }: Declared, translate: Translate): string {
  const kind = choices?.join(" | ") ?? known(`settings.type.${type.replaceAll(" ", "_")}`) ?? type;
  const ranged = min && max ? t("settings.range", { kind, min, max, unit: unit ? translate(unit) : "" }).trim() : kind;
  return none ? t("settings.or", { values: ranged, none }) : ranged;
}

/** Closing a listener disconnects clients, so it is left to the page that asks first. That page also changes its files. */
const isOnListenersPage = ({ key, locked }: Declared) => key.startsWith("listeners.") && (!!locked || key.endsWith(".enable"));

function Row({ of, draft, problems, translate, change, reset }: {
  of: Declared; draft?: Draft; problems: string[]; translate: Translate; change: (draft: Draft) => void; reset: () => void;
}) {
  const elsewhere = isOnListenersPage(of);
  const editable = mayChange() && !of.locked && !elsewhere;
  const isChanged = of.origin === "cluster";
  return (
    <li data-key={of.key} class={draft === undefined ? "" : "edited"}>
      <div>
        <b class="name">{of.key}</b>
        <p>{withCode(translate(of.help))}</p>
        <small>{allowed(of, translate)} · {t("settings.default")} <code>{written(of.default)}</code></small>
      </div>
      <div class="value">
        {editable ? <SettingInput of={of} draft={draft ?? draftOf(of)} change={change} /> : <code>{written(of.value)}</code>}
        <small>
          <Badge tone={isChanged ? "good" : "calm"}>{known(`settings.origin.${of.origin}`) ?? of.origin}</Badge>
          {!isChanged && of.where && <code>{of.where}</code>}
          {isChanged && editable && (
            <button type="button" class="quiet" onClick={reset}>
              {typeof of.configured === "object" ? t("settings.reset") : t("settings.reset_to", { value: written(of.configured) })}
            </button>)}
        </small>
        {elsewhere ? <small><a href={link("listeners")}>{t("settings.on_listeners_page")}</a></small>
          : of.locked && <small>{known(`settings.locked.${of.locked}`)}</small>}
      </div>
      {problems.map((text) => <p class="notice bad" role="alert">{text}</p>)}
    </li>
  );
}

/** A refusal has a line for each problem, with the setting's key, and before it the node if that is another one. */
function problemsOf(error: Error | undefined, settings: Declared[], translate: Translate): { key?: string; text: string }[] {
  if (!(error instanceof CallError && error.status === 400)) return error ? [{ text: explain(error) }] : [];
  return error.message.split("\n").map((line) => {
    const { key, unit } = settings.find((x) => ` ${line}`.includes(` ${x.key}: `)) ?? {};
    const text = serverText(key ? line.replace(`${key}: `, "") : line);
    return { key, text: unit && text.endsWith(` ${unit}`) ? text.slice(0, -unit.length) + translate(unit) : text };
  });
}

export function SectionForm({ section, about, settings, edits, setEdit, translate, load, done }: {
  section: string; about: string; settings: Declared[]; translate: Translate;
  /** The unsaved values by key. */
  edits: Record<string, Edit | undefined>; setEdit: (key: string, edit?: Edit) => void;
  load: () => Promise<Schema>;
  /** Shows the values that are now in force. */
  done: () => Promise<void>;
}) {
  const [failure, fail] = useState<{ error: Error; key?: string }>();
  const [busy, work] = useState(false);
  const form = useRef<HTMLFormElement>(null);
  // The button stays in sight, but the field of an error may not.
  useEffect(() => void form.current?.querySelector("li [role=alert]")?.scrollIntoView({ block: "center" }), [failure]);
  const editOf = ({ key }: Declared) => (isChange(edits[key]) ? edits[key] : undefined);
  const edited = settings.filter(editOf);
  const send = async (request: Promise<unknown>, sent: Declared[]) => {
    work(true);
    fail(undefined);
    try {
      await request;
      await done();
      sent.forEach((x) => setEdit(x.key));
      say(t("settings.saved"));
    } catch (error) {
      fail({ error: error as Error, key: sent.length === 1 ? sent[0]?.key : undefined });
      say(t("settings.refused"));
    }
    work(false);
  };
  /** A list is saved whole, which would erase the entries that a colleague has added. */
  const refuseStaleLists = async () => {
    const lists = edited.filter((x) => x.type.startsWith("list"));
    const present = lists.length > 0 ? (await load()).settings.filter((x) => lists.some(({ key }) => key === x.key)) : [];
    const stale = present.filter((x) => differ(draftOf(x), editOf(x)?.base));
    stale.forEach((x) => setEdit(x.key, { draft: editOf(x)?.draft ?? "", base: draftOf(x) }));
    if (stale.length > 0) throw new Error(t("form.stale", { names: stale.map((x) => x.key).join(", ") }));
  };
  const put = (): Promise<unknown> => {
    const values = edited.map((x) => [nameIn(section, x.key), valueOf(x, editOf(x)?.draft ?? "")] as const);
    // A setting outside the sections has a route of its own.
    return section === "" ? Promise.all(values.map(([key, value]) => call("PUT", path`configs/${key}`, value)))
      : call("PUT", path`configs/${section}`, Object.fromEntries(values));
  };
  const save = (event: Event) => {
    event.preventDefault();
    void send(refuseStaleLists().then(put), edited);
  };
  const cancel = () => {
    settings.forEach((x) => setEdit(x.key));
    fail(undefined);
  };
  const problems = problemsOf(failure?.error, settings, translate);
  const problemsAt = (key?: string) => problems.filter((x) => (x.key ?? failure?.key) === key).map((x) => x.text);
  return (
    <form ref={form} class="section" aria-label={section} onSubmit={save}>
      {section !== "" && <h2 class="name">[{section}]</h2>}
      <p class="lead">{withCode(translate(about))}</p>
      <ul>
        {settings.map((x) => (
          <Row key={x.key} of={x} draft={editOf(x)?.draft} problems={problemsAt(x.key)} translate={translate}
            change={(draft) => setEdit(x.key, { draft, base: editOf(x)?.base ?? draftOf(x) })}
            reset={() => void send(call("POST", path`configs_reset/${x.key}`), [x])} />))}
      </ul>
      {edited.length > 0 && (
        <div class="saving">
          {problemsAt().map((text) => <p class="notice bad" role="alert">{text}</p>)}
          <button type="submit" class="main" disabled={busy}>{t("settings.save")}</button>
          <button type="button" onClick={cancel}>{t("act.cancel")}</button>
          {t("settings.unsaved", { keys: edited.map((x) => nameIn(section, x.key)).join(", ") })}
        </div>)}
    </form>
  );
}
