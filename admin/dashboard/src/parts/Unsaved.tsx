// Asks before a page is left. A page shows it while it has unsaved edits.

import { useLayoutEffect, useState } from "preact/hooks";
import { guard, leave } from "../route";
import { t } from "../texts";
import { Dialog } from "./Dialog";

export function Unsaved() {
  const [isAsking, ask] = useState(false);
  useLayoutEffect(() => {
    // Before a reload, the browser asks in its own words.
    const hold = (event: Event) => event.preventDefault();
    addEventListener("beforeunload", hold);
    guard.ask = () => ask(true);
    return () => {
      removeEventListener("beforeunload", hold);
      guard.ask = undefined;
    };
  }, []);
  return isAsking ? (
    <Dialog danger title={t("form.leave_ask")} button={t("form.leave")} act={async () => leave()} close={() => ask(false)}>
      <p>{t("form.leave_help")}</p>
    </Dialog>
  ) : null;
}
