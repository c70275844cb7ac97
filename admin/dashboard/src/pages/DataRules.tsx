// Rules that pick messages by SQL and hand them to actions.

import { Counted, RuleState } from "../data/Status";
import type { DataRule } from "../data/types";
import { serverText } from "../messages";
import { List } from "../parts/List";
import { go, link } from "../route";
import { mayChange } from "../session";
import { known, t } from "../texts";

export function DataRules() {
  return (
    <>
      <p class="lead">{t("data_rules.lead")}</p>
      <List<DataRule> id={(x) => x.id} of="rules" label="data_rules.title" none="data_rules.none" limit={20}
        filters={[{ name: "like_id", label: "setting.name" }, { name: "like_from", label: "data_rule.from" }]}
        actions={mayChange() && <button type="button" onClick={() => go(link("data-rule"))}>{t("data_rule.add")}</button>}
        columns={[
          { title: "setting.name", kind: "wide", cell: (x) => (
            <><a class="name" href={link("data-rule", x.id)}>{x.id}</a><small class="why">{x.description}</small></>) },
          { title: "data_rule.from", cell: (x) => <code>{x.from.join(", ")}</code> },
          { title: "actions.title", minor: true, cell: (x) => x.actions
            .map((action) => (typeof action === "string" ? action : known(`action.${action.function}`))).join(", ") },
          { title: "resource.state", cell: (x) => <><RuleState of={x} /><small class="why">{serverText(x.stopped)}</small></> },
          { title: "resource.messages", cell: (x) => <Counted kind="rules" id={x.id} /> },
        ]} />
    </>
  );
}
