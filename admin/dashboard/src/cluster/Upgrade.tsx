// Shows the cluster version and whether the replicas are equal, and finalizes an upgrade.

import { call } from "../api";
import { serverText } from "../messages";
import { Act } from "../parts/Dialog";
import { Badge, Empty, Failure, type Tone } from "../parts/Notice";
import { Table } from "../parts/Table";
import { clock, moment, t, type TextKey } from "../texts";
import { useAnswer } from "../useAnswer";
import type { ClusterVersion, NodeVersion, Verification, VerificationResult } from "./types";

/** Each request asks all nodes, and the answers seldom change. */
const POLL_MS = 5_000;

const UPGRADE_TEXTS: Record<ClusterVersion["state"], TextKey> = {
  current: "upgrade.current",
  blocked: "upgrade.blocked",
  ready: "upgrade.ready",
  finalizing: "upgrade.finalizing",
};

const RESULTS: Record<VerificationResult["result"], [TextKey, Tone]> = {
  equal: ["verify.equal", "good"],
  differs: ["verify.differs", "bad"],
  incomplete: ["verify.incomplete", "warn"],
};

export function Version() {
  const { value, error, again } = useAnswer<ClusterVersion>("cluster/version", POLL_MS);
  return (
    <section>
      <div class="head">
        <h2>{t("upgrade.title")}</h2>
        {value?.state === "ready" && (
          <span class="actions">
            <Act label="upgrade.finalize" danger title={t("upgrade.ask", { target: value.target })}
              impact={["cluster finalize"]} text={t("upgrade.help")} act={() => call("POST", "cluster/finalize")} done={again} />
          </span>
        )}
      </div>
      {error && <Failure error={error} again={again} />}
      {!value && !error && <Empty>{t("wait")}</Empty>}
      {value && (
        <p>
          {t(UPGRADE_TEXTS[value.state], { version: value.version, target: value.target })}
          {value.can_roll_back && ` ${t("upgrade.can_roll_back")}`}
        </p>
      )}
      {value && value.state !== "current" && (
        <Table<NodeVersion> id={(x) => x.node} label="upgrade.title" rows={value.nodes}
          tone={(x) => ((x.max_version ?? 0) < value.target ? "warn" : undefined)} columns={[
            { title: "node.name", kind: "wide", cell: (x) => x.node },
            { title: "node.version", cell: (x) => (x.answered ? x.program : t("upgrade.no_answer")) },
            { title: "upgrade.offers", kind: "number", cell: (x) => x.max_version },
          ]} />
      )}
    </section>
  );
}

function LastResult({ of }: { of: VerificationResult }) {
  const [text, tone] = RESULTS[of.result];
  return (
    <>
      <p><Badge tone={tone}>{t(text)}</Badge> {t("verify.finished", { time: clock(moment(of.finished_at) ?? 0) })}</p>
      {of.result !== "equal" && <p class="help">{serverText(of.text)}</p>}
    </>
  );
}

export function Verify() {
  const { value, error, again } = useAnswer<Verification>("cluster/verify", POLL_MS);
  return (
    <section>
      <div class="head">
        <h2>{t("verify.title")}</h2>
        <span class="actions">
          <Act label="verify.start" text={t("verify.help")} act={() => call("POST", "cluster/verify")} done={again} />
        </span>
      </div>
      {error && <Failure error={error} again={again} />}
      {!value && !error && <Empty>{t("wait")}</Empty>}
      {value?.running && (
        <progress max={value.running.shards} value={value.running.shards_done} aria-label={t("verify.title")} />
      )}
      {value?.error && <p class="notice bad" role="status">{serverText(value.error)}</p>}
      {value?.last && <LastResult of={value.last} />}
      {value && !value.last && !value.running && <Empty>{t("verify.none")}</Empty>}
    </section>
  );
}
