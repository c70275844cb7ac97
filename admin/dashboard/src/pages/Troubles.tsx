// Which clients need somebody, why, and what to do.

import { serverText } from "../messages";
import { Badge, Empty, Failure, Silent, type Tone } from "../parts/Notice";
import type { Reply } from "../replies";
import { link } from "../route";
import { language } from "../settings";
import { known, t } from "../texts";
import type { Reason, Trouble } from "../types";
import { useAnswer } from "../useAnswer";

const tones: Record<string, Tone> = { drops: "bad", refused: "bad", login: "bad", denied: "bad", backlog: "warn", slow: "warn", flapping: "warn" };

const sentence = (text: string) => text.replace(/^\p{Ll}/u, (x) => x.toUpperCase()).replace(/[^.!?]$/, "$&.");

/** Names the topic, and the rule, source or default that has denied it. */
export function denialText({ action, topic = "", source, rule }: Pick<Reason, "action" | "topic" | "source" | "rule">): string {
  const why = rule ? t("denial.by_rule", { rule: serverText(rule) })
    : source === "no_match" ? t("denial.by_default") : source === "login" ? t("denial.by_login")
      : source ? t("denial.by_source", { source }) : t("denial.by_broker");
  return `${t(action === "publish" ? "denial.publish" : "denial.subscribe", { topic })} ${why}`;
}

/** The server says it in English, and with more detail; the dictionaries say it for others. */
function words(of: Reason, connected: boolean): [text: string, advice: string] {
  if (of.kind === "denied") return [denialText(of), t("trouble.denied.advice")];
  if (language.get() === "en" && of.text && of.kind !== "login") return [sentence(of.text), sentence(serverText(of.advice))];
  return [known(`trouble.${of.kind}.text`, { n: of.value, why: serverText(of.text) }) ?? of.text,
    known(`trouble.${of.kind}.advice_${of.cause ?? (connected ? "" : "away")}`) ?? known(`trouble.${of.kind}.advice`) ?? of.advice];
}

function One({ of }: { of: Trouble }) {
  return (
    <li>
      <div class="who">
        {of.clientid ? <a class="name" href={link("client", of.clientid)}>{of.clientid}</a> : t("troubles.nameless")}{" "}
        {!of.connected && <Badge tone="calm">{t("state.disconnected")}</Badge>}
        <p>{[of.username, of.ip_address, of.node].filter(Boolean).join(" · ")}</p>
      </div>
      <ul class="reasons">
        {of.reasons.map((reason) => {
          const [text, advice] = words(reason, of.connected);
          return (
            <li>
              <Badge tone={tones[reason.kind] ?? "warn"}>{known(`trouble.${reason.kind}`) ?? reason.kind}</Badge>
              <span><b>{text}</b> <span class="advice">{advice}</span></span>
            </li>
          );
        })}
      </ul>
    </li>
  );
}

export function TroubleList({ of }: { of: Trouble[] }) {
  return <ul class="troubles">{of.map((x) => <One key={`${x.node}/${x.clientid}`} of={x} />)}</ul>;
}

export function Troubles() {
  const { value, error, again } = useAnswer<Reply<"GET /troubles">>("troubles?limit=100", 5_000);
  const fleet = useAnswer<Reply<"GET /fleet/summary">>("fleet/summary", 10_000).value;
  const missing = fleet?.counts.missing ?? 0;
  return (
    <>
      {missing > 0 && (
        <p class="notice bad">
          <a href={link("devices", "", { status: "missing" })}>
            {t("troubles.missing", { n: missing })}
          </a>
        </p>
      )}
      {error && <Failure error={error} again={again} />}
      <Silent nodes={value?.missing} />
      {!value && !error && <Empty>{t("wait")}</Empty>}
      {value && value.data.length === 0 && (
        <p class="well">
          {missing === 0 && <b>{t("troubles.none")}</b>} {t("troubles.none_help")}
        </p>
      )}
      {value && value.data.length > 0 && <TroubleList of={value.data} />}
    </>
  );
}
