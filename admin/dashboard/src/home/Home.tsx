// The first page: what needs attention in the fleet and in the broker. Each panel loads by itself,
// so that a slow one delays no other.

import { TroubleList } from "../pages/Troubles";
import { Failure } from "../parts/Notice";
import { ProblemText, useProblems } from "../parts/Problem";
import type { Reply } from "../replies";
import { link } from "../route";
import { ownTenant } from "../session";
import { t } from "../texts";
import { useAnswer } from "../useAnswer";
import { Health, TenantHealth, TenantTraffic, Traffic } from "./Broker";
import { Branches, Counts, DarkOutlets, MissingDevices, type Summary } from "./Fleet";
import { Move } from "./Move";
import { isWithheld, Panel, POLL_MS } from "./Panel";
import { Backlogs, JobNotices, RunningJobs } from "./Work";

const ROWS_MAX = 5;

function Problems() {
  const { problems = [] } = useProblems();
  const more = problems.length - ROWS_MAX;
  return (
    <ul class="alarms">
      {problems.slice(0, ROWS_MAX).map((x) => <li key={x.name}><ProblemText of={x} /></li>)}
      {more > 0 && <li><a href={link("alarms")}>{t("home.more", { n: more })}</a></li>}
    </ul>
  );
}

function Clients() {
  const { value } = useAnswer<Reply<"GET /troubles">>(`troubles?limit=${ROWS_MAX}`, POLL_MS);
  if (!value?.data.length) return null;
  return (
    <Panel title="troubles.title" to={link("troubles")}><TroubleList of={value.data} /></Panel>
  );
}

export function Home() {
  const tenant = ownTenant();
  const { value, error, again } = useAnswer<Summary>("fleet/summary", POLL_MS);
  const fleet = value && value.counts.total > 0 ? value : undefined;
  return (
    <>
      {!tenant && <Problems />}
      {/* The head office has alarms for these. */}
      {tenant && fleet && <><JobNotices status="aborted" /><JobNotices status="awaiting_approval" /></>}
      {fleet && <JobNotices status="paused" />}
      {error && !isWithheld(error) && <Failure error={error} again={again} />}
      {fleet && <Counts of={fleet} />}
      {value && !fleet && <p class="lead"><a href={link("devices")}>{t("home.no_devices")}</a></p>}
      <div class="panels">
        <div>
          {!tenant && <Move />}
          {fleet && <Branches of={fleet} />}
          {fleet && <RunningJobs />}
          {tenant ? <TenantTraffic tenant={tenant} /> : <Traffic />}
        </div>
        <div>
          {fleet && <DarkOutlets of={fleet} />}
          {fleet && <MissingDevices of={fleet} />}
          <Backlogs />
          {tenant ? <TenantHealth /> : <Health />}
        </div>
      </div>
      {!tenant && <Clients />}
    </>
  );
}
