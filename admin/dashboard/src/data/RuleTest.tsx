// Tries a statement on a made-up message or event. Nothing is sent anywhere.

import { useState } from "preact/hooks";
import { CallError, send } from "../api";
import { parseLongIntegers } from "../devices/json";
import { Choice } from "../parts/Dialog";
import { Failure } from "../parts/Notice";
import { language } from "../settings";
import { t } from "../texts";
import { useAnswer } from "../useAnswer";
import { readSettings, SettingFields } from "./SettingFields";
import type { Json, RuleEvent, Setting } from "./types";

/** `$events/client/connected`, and its older name, as `client_connected`. */
const typeOf = (event: string) => event.replace(/^\$events\/((sys|auth)\/)?/, "").replaceAll("/", "_");

const isSource = (from: string) => /^\$(bridges|sources)\//.test(from);
const sourceType = (from: string) => from.split(/[/:]/)[1];

function eventFor(from: string, events: RuleEvent[]): RuleEvent | undefined {
  if (isSource(from)) {
    const sources = events.filter((x) => isSource(x.event));
    return sources.find((x) => sourceType(x.event) === sourceType(from)) ?? sources[0];
  }
  const wanted = from.startsWith("$events/") ? typeOf(from).replace(/[+#].*/, "") : "message_publish";
  return events.find((x) => typeOf(x.event).startsWith(wanted)) ?? events[0];
}

/** The event's sample, on a topic that the rule reads. */
function sampleOf(event: RuleEvent, from: string): Json {
  const isTopic = from !== "" && !from.startsWith("$events/") && !isSource(from) && "topic" in event.test_columns;
  return { ...event.test_columns, ...isTopic && { topic: from.replace(/[+#]/g, "1") } };
}

const types: Record<string, Setting["type"]> = { string: "text", number: "integer", boolean: "boolean" };

export function RuleTest({ sql, from = "", take }: { sql: string; from?: string; take?: (sql: string) => void }) {
  const { value: events = [], error } = useAnswer<RuleEvent[]>("rule_events");
  const [chosen, choose] = useState<{ event: string; from: string }>();
  const [result, tell] = useState<{ sql: string; said: string | Error }>();
  const event = events.find((x) => chosen?.from === from && x.event === chosen.event) ?? eventFor(from, events);
  if (!event) return error ? <Failure error={error} /> : null;
  const sample = sampleOf(event, from);
  const columns = Object.entries(sample).map(([name, value]): Setting => ({ name, type: types[typeof value] ?? "any", default: value }));
  const submit = async (sent: Event) => {
    sent.preventDefault();
    tell(undefined);
    try {
      const context = { event_type: event.event_type, ...readSettings(sent.currentTarget as HTMLFormElement, columns, sample) };
      const output = await (await send("POST", "rule_test", { sql, context })).text();
      tell({ sql, said: JSON.stringify(parseLongIntegers(output), null, 2) });
    } catch (problem) {
      tell({ sql, said: problem as Error });
    }
  };
  const said = result?.sql === sql ? result.said : undefined;
  return (
    <form class="trial" onSubmit={submit}>
      <Choice label="test.with" value={event.event} choose={(name) => choose({ event: name, from })}
        options={events.map((x) => [x.event, x.title[language.get()]])} />
      <div class="pairs" key={event.event}><SettingFields settings={columns} of={sample} /></div>
      <details>
        <summary>{t("test.columns")}</summary>
        <p><code>{event.columns.join(", ")}</code></p>
        <p><code>{event.sql_example}</code> {take && <button type="button" onClick={() => take(event.sql_example)}>{t("test.take")}</button>}</p>
      </details>
      <p class="below"><button type="submit">{t("act.test")}</button> <span class="help">{t("test.help")}</span></p>
      <div role="status">
        {typeof said === "string" ? <pre class="lines payload">{said}</pre>
          : said instanceof CallError && said.status === 412 ? <p class="notice">{t("test.no_match")}</p>
            : said && <Failure error={said} />}
      </div>
    </form>
  );
}
