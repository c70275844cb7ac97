// Publishes a message, and shows those that come: to try a topic without a client.

import { useEffect, useState } from "preact/hooks";
import { call, follow, withQuery } from "../api";
import { FieldInput, read, type Field } from "../parts/Dialog";
import { useLines } from "../parts/Lines";
import { Empty, Failure } from "../parts/Notice";
import { Payload } from "../parts/Payload";
import type { Reply } from "../replies";
import { mayPublish, maySubscribe } from "../rights";
import { clock, moment, t, type TextKey } from "../texts";

const levels: [string, string][] = [["0", "0"], ["1", "1"], ["2", "2"]];
const message: Field[] = [
  { name: "topic", label: "message.topic", placeholder: "plant/7/temperature" },
  { name: "payload", label: "message.payload", kind: "area", optional: true },
  { name: "qos", label: "message.qos", options: levels, value: "1" },
  { name: "retain", label: "message.retain", kind: "check" },
  { name: "receipt_for", label: "tool.receipt_for", optional: true, help: "tool.receipt_help" },
];
const subscription: Field[] = [
  { name: "topic", label: "subscription.filter", placeholder: "plant/#" },
  { name: "qos", label: "message.qos", options: levels },
];

function Publish() {
  const [result, tell] = useState<TextKey>();
  const [error, fail] = useState<Error>();
  const [busy, work] = useState(false);
  const submit = async (event: Event) => {
    event.preventDefault();
    const { topic, payload, qos, retain, receipt_for } = read(event.currentTarget as HTMLFormElement, message);
    work(true);
    tell(undefined);
    fail(undefined);
    try {
      const answer = await call<Partial<Reply<"POST /publish">>>("POST", "publish",
        { topic, payload, qos: Number(qos), retain, receipt_for: receipt_for || undefined });
      tell(answer?.id && !("reason_code" in answer) ? "tool.published" : "tool.nobody");
    } catch (problem) {
      fail(problem as Error);
    }
    work(false);
  };
  return (
    <form onSubmit={submit}>
      <h2>{t("tool.publish")}</h2>
      {message.map((field) => <FieldInput field={field} />)}
      <button type="submit" class="main" disabled={busy}>{t("tool.publish")}</button>
      <p role="status">{result && t(result)}</p>
      {error && <Failure error={error} />}
    </form>
  );
}

function Subscribe() {
  const [asked, ask] = useState<{ topic: string; qos: string }>();
  const [error, fail] = useState<Error>();
  const [lines, add, clear] = useLines(200);
  useEffect(() => {
    if (!asked) return;
    const stop = new AbortController();
    follow(withQuery("messages/stream", asked), stop.signal, add).then(
      () => ask(undefined),
      (problem: Error) => {
        if (stop.signal.aborted) return;
        fail(problem);
        ask(undefined);
      });
    return () => stop.abort();
  }, [asked]);
  const submit = (event: Event) => {
    event.preventDefault();
    fail(undefined);
    if (asked) return ask(undefined);
    const { topic, qos } = read(event.currentTarget as HTMLFormElement, subscription);
    ask({ topic: `${topic}`, qos: `${qos}` });
  };
  return (
    <section>
      <form onSubmit={submit}>
        <h2>{t("tool.subscribe")}</h2>
        <fieldset disabled={asked !== undefined}>{subscription.map((field) => <FieldInput field={field} />)}</fieldset>
        <button type="submit" class={asked ? "" : "main"}>{t(asked ? "act.stop" : "tool.subscribe")}</button>{" "}
        <button type="button" class="quiet" onClick={clear}>{t("act.clear")}</button>
      </form>
      {error && <Failure error={error} />}
      {asked && lines.length === 0 && <Empty>{t("tool.wait")}</Empty>}
      <ol class="lines messages">
        {lines.map((x) => {
          const at = moment(x.at as string | undefined);
          return (
            <li key={x}>
              <time>{at === undefined ? "" : clock(at)}</time> <b>{`${x.topic}`}</b>{" "}
              <Payload of={`${x.payload ?? ""}`} encoding={`${x.payload_encoding}`} />
            </li>
          );
        })}
      </ol>
    </section>
  );
}

export function Tool() {
  return <div class="halves">{mayPublish() && <Publish />}{maySubscribe() && <Subscribe />}</div>;
}
