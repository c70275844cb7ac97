// Shows alarms as problems.

import { headline, problemsOf, remedy, type Problem } from "../alarms";
import type { Page } from "../api";
import { serverText } from "../messages";
import { language } from "../settings";
import { t } from "../texts";
import type { Alarm } from "../types";
import { useAnswer, type Answer } from "../useAnswer";

export function useProblems(active = true): Answer<Page<Alarm>> & { problems?: Problem[] } {
  const answer = useAnswer<Page<Alarm>>(`alarms?activated=${active}&limit=1000`, 5_000);
  return { ...answer, problems: answer.value && problemsOf(answer.value.data) };
}

/** The broker's own words have the figures, and the commands for a terminal. */
function Details({ of }: { of: Pick<Alarm, "message" | "node">[] }) {
  return (
    <details class="original">
      <summary>{t("alarm.details")}</summary>
      {of.map((x) => <div>{x.node && <b>{x.node} </b>}{x.message}</div>)}
    </details>
  );
}

/** For the pages of the cluster, to which the other pages link. */
export function AlarmMessage({ of }: { of: Pick<Alarm, "name" | "message"> }) {
  return language.get() === "en" ? <>{serverText(of.message)}</> : <>{headline(of)}<Details of={[of]} /></>;
}

export function ProblemText({ of }: { of: Problem }) {
  const [first] = of.alarms;
  const reason = first?.details?.reason;
  const [address, title] = remedy(of);
  return (
    <>
      <b>{first && headline(first)}</b>{" "}
      {typeof reason === "string" && <span>{serverText(reason)} </span>}
      <a class="remedy" href={address}>{t("alarm.open", { page: t(title) })}</a>
      <Details of={of.alarms} />
    </>
  );
}
