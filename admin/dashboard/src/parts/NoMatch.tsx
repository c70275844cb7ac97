// What the ACL decides if no rule matches, and the button that changes it.

import { call } from "../api";
import type { Reply } from "../replies";
import { t } from "../texts";
import { useAnswer } from "../useAnswer";
import { Act } from "./Dialog";

export function NoMatch() {
  const settings = useAnswer<Reply<"GET /authorization/settings">>("authorization/settings", 5_000);
  const now = settings.value?.no_match;
  return now ? (
    <p class="below">
      {t(now === "allow" ? "backend.no_match_allows" : "backend.no_match_denies")}{" "}
      {now === "allow" && settings.value?.no_match_is_auto && `${t("backend.no_match_own")} `}
      <Act label="backend.no_match" quiet done={settings.again} act={(body) => call("PUT", "authorization/settings", body)}
        fields={[{ name: "no_match", label: "backend.no_match", value: now,
          options: [["deny", t("rule.deny")], ["allow", t("rule.allow")], ["auto", t("backend.no_match_auto")]] }]} />
    </p>
  ) : null;
}
