import { useState } from "preact/hooks";
import { call, path } from "../api";
import { serverText } from "../messages";
import { Act, type Entered, type Field } from "../parts/Dialog";
import { List } from "../parts/List";
import { clock, known, moment, t } from "../texts";
import type { Ban } from "../types";

const kinds = ["clientid", "username", "peerhost", "peerhost_net", "clientid_re", "username_re"];

export const banFields: Field[] = [
  { name: "as", label: "ban.kind", options: [] },
  { name: "who", label: "ban.who" },
  { name: "hours", label: "ban.hours", kind: "number", range: [1, 876_000], optional: true, help: "ban.hours_help" },
  { name: "reason", label: "ban.reason", optional: true, help: "ban.reason_help" },
];

/** The body of the call, from what was entered. */
export function banOf({ as, who, hours, reason }: Entered): Ban {
  return {
    as: as as Ban["as"], who: `${who}`, reason: `${reason ?? ""}`,
    until: hours ? new Date(Date.now() + Number(hours) * 3_600_000).toISOString() : "infinity",
  };
}

/** The broker's own reason is translated, and that of an operator stays as it is. */
export const banReason = (of: Ban): string => (of.by === "flapping detector" ? serverText(of.reason) : of.reason ?? "");

export function Bans() {
  const [turn, next] = useState(0);
  const again = () => next((x) => x + 1);
  const fields = banFields.map((x) => (x.name === "as"
    ? { ...x, options: kinds.map((kind): [string, string] => [kind, known(`ban.${kind}`) ?? kind]) } : x));
  return (
    <List<Ban> id={(x) => `${x.as} ${x.who}`} of="banned" label="bans.title" none="bans.none" turn={turn}
      actions={<Act label="ban.add" fields={fields} done={again}
        impact={({ as, who }) => (who ? ["ban add", { as, who }] : undefined)} act={(entered) => call("POST", "banned", banOf(entered))} />}
      columns={[
        { title: "ban.kind", cell: (x) => known(`ban.${x.as}`) ?? x.as },
        { title: "ban.who", kind: "wide", cell: (x) => <span class="name">{x.who}</span> },
        { title: "ban.reason", cell: banReason },
        { title: "ban.by", minor: true, cell: (x) => serverText(x.by) },
        { title: "ban.until", cell: (x) => {
          const at = x.until === "infinity" ? undefined : moment(x.until);
          return at === undefined ? t("ban.for_ever") : clock(at);
        } },
        { title: "", kind: "act", cell: (x) => (
          <Act label="ban.lift" quiet title={t("ban.lift_ask", { who: x.who })} done={again}
            act={() => call("DELETE", path`banned/${x.as}/${x.who}`)} />
        ) },
      ]} />
  );
}
