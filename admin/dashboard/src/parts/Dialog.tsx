// Questions before something is changed, and forms. The browser's own <dialog> keeps
// the focus inside and closes with Escape.

import type { ComponentChildren, JSX } from "preact";
import { useId, useLayoutEffect, useRef, useState } from "preact/hooks";
import { mayChange } from "../session";
import { t, type TextKey } from "../texts";
import { Impact, type Preview } from "./Impact";
import { Failure } from "./Notice";

/** A text of the dictionaries, or one of the server. */
type Words = TextKey | JSX.Element;
const words = (x: Words) => (typeof x === "string" ? t(x) : x);

export interface Field {
  name: string;
  label: Words;
  kind?: "text" | "password" | "number" | "check" | "area";
  options?: [value: string, label: string][];
  value?: string | boolean;
  help?: Words;
  optional?: boolean;
  placeholder?: string;
  /** The height of an area. */
  rows?: number;
  /** A number may have a fraction. */
  step?: "any";
  range?: [min: number, max: number];
}

/** What was entered: checks as booleans, the rest as text. */
export type Entered = Record<string, string | boolean>;

export function FieldInput({ field }: { field: Field }) {
  const { name, kind = "text", value, options } = field;
  const common = { name, required: !field.optional, "aria-describedby": field.help && `help-${name}` };
  let input;
  if (options)
    input = (
      <select {...common} defaultValue={`${value ?? options[0]?.[0] ?? ""}`}>
        {options.map(([key, label]) => <option value={key} selected={key === value}>{label}</option>)}
      </select>
    );
  else if (kind === "check")
    input = <input type="checkbox" name={name} defaultChecked={value === true} />;
  else if (kind === "area")
    input = <textarea {...common} rows={field.rows ?? 4} spellcheck={false} placeholder={field.placeholder}>{`${value ?? ""}`}</textarea>;
  else
    // Preact types the attributes for each kind of input, and cannot match a union of kinds.
    input = <input {...common} type={kind as "text"} step={field.step} min={field.range?.[0]} max={field.range?.[1]}
      defaultValue={`${value ?? ""}`} spellcheck={false}
      placeholder={field.placeholder} autocomplete={kind === "password" ? "new-password" : "off"} />;
  return (
    <label class={kind === "check" ? "check" : "field"}>
      <span>{words(field.label)}</span>
      {input}
      {field.help && <small id={`help-${name}`}>{words(field.help)}</small>}
    </label>
  );
}

/** A choice that changes what else is shown. */
export function Choice({ label, value, options, choose }: {
  label: TextKey; value: string; options: [value: string, label: string][]; choose: (value: string) => void;
}) {
  return (
    <label class="field">
      <span>{t(label)}</span>
      <select value={value} onChange={(event) => choose(event.currentTarget.value)}>
        {options.map(([key, text]) => <option key={key} value={key}>{text}</option>)}
      </select>
    </label>
  );
}

export function read(form: HTMLFormElement, fields: Field[]): Entered {
  const data = new FormData(form);
  return Object.fromEntries(fields.map(({ name, kind }) => [
    name, kind === "check" ? data.has(name) : `${data.get(name) ?? ""}`]));
}

/** Only the entries that the user has changed. Sending the others would undo what a colleague has changed meanwhile. */
export function changesIn(entered: Entered, fields: Field[]): Partial<Entered> {
  return Object.fromEntries(fields.filter(({ name, value = "" }) => entered[name] !== value).map(({ name }) => [name, entered[name]]));
}

/** What an `act` returns if the dialog has another step. */
export const STAY_OPEN = Symbol("stay open");

/** What an action will affect. It may depend on what is entered. */
type Size = Preview | ((entered: Entered) => Preview | undefined);

export function Dialog({ title, danger, impact, wide, button, fields = [], children, act, close }: {
  title: string;
  danger?: boolean;
  impact?: Size;
  wide?: boolean;
  button: string;
  fields?: Field[];
  children?: ComponentChildren;
  /** What it throws is shown, and the dialog stays open. */
  act: (entered: Entered, form: HTMLFormElement) => Promise<unknown>;
  close: () => void;
}) {
  const dialog = useRef<HTMLDialogElement>(null);
  const titleId = useId();
  const [error, fail] = useState<Error>();
  const [busy, work] = useState(false);
  const [typed, type] = useState<Entered>();
  const preview = typeof impact === "function" ? impact(typed ?? {}) : impact;
  // At once: a person who types on does so into the dialog.
  useLayoutEffect(() => {
    const shown = dialog.current;
    shown?.showModal();
    // Whoever has no mouse goes on where they were.
    return () => shown?.close();
  }, []);
  // In a form that is taller than the window, an error or a question could be out of sight.
  useLayoutEffect(() => {
    if (error || danger)
      dialog.current?.querySelector("form > footer")?.scrollIntoView({ block: "nearest" });
  }, [error, danger]);
  const submit = async (event: Event) => {
    event.preventDefault();
    work(true);
    fail(undefined);
    try {
      const form = event.currentTarget as HTMLFormElement;
      if (await act(read(form, fields), form) === STAY_OPEN) work(false);
      else close();
    } catch (problem) {
      fail(problem as Error);
      work(false);
    }
  };
  // The event of a removed dialog comes late, and must not close one that was opened since.
  const closed = (event: Event) => (event.currentTarget as HTMLElement).isConnected && close();
  return (
    <dialog ref={dialog} class={wide ? "wide" : ""} onClose={closed} aria-labelledby={titleId}>
      <form onSubmit={submit} onInput={typeof impact === "function" ? (event) => type(read(event.currentTarget, fields)) : undefined}>
        <h2 id={titleId}>{title}</h2>
        {children}
        {fields.map((field) => <FieldInput field={field} />)}
        {preview && <Impact key={JSON.stringify(preview)} of={preview} isTyped={typed !== undefined} />}
        {error && <Failure error={error} />}
        <footer>
          <button type="button" onClick={close}>{t("act.cancel")}</button>
          <button type="submit" class={danger ? "danger" : "main"} disabled={busy}>{button}</button>
        </footer>
      </form>
    </dialog>
  );
}

/** A button that opens a dialog; there for those who may change something. */
export function Act({ label, title, text, danger, impact, quiet, fields, act, done }: {
  label: TextKey;
  /** The question or title; the label if missing. */
  title?: string;
  text?: ComponentChildren;
  danger?: boolean;
  impact?: Size;
  quiet?: boolean;
  fields?: Field[];
  act: (entered: Entered) => Promise<unknown>;
  done?: () => void;
}) {
  const [open, show] = useState(false);
  // When a colleague has been faster, an open "Pause" must not turn into "Resume".
  useLayoutEffect(() => show(false), [label]);
  if (!mayChange()) return null;
  return (
    <>
      <button type="button" class={quiet ? "quiet" : danger ? "danger" : ""} onClick={() => show(true)}>
        {t(label)}
      </button>
      {open && (
        <Dialog title={title ?? t(label)} danger={danger} impact={impact} button={t(label)} fields={fields}
          close={() => show(false)}
          act={async (entered) => {
            await act(entered);
            done?.();
          }}>
          {text && <p>{text}</p>}
        </Dialog>
      )}
    </>
  );
}
