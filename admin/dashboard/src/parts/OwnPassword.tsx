// Logging out, and changing one's own password.

import { call, path } from "../api";
import { end, isUser, session } from "../session";
import { t } from "../texts";
import { Dialog } from "./Dialog";
import { say } from "./Notice";

export async function logOut(): Promise<void> {
  // The session ends here in any case; the server is told so that it ends there, too.
  if (isUser()) await call("POST", "logout", {}).catch(() => undefined);
  end();
}

export function OwnPassword({ close }: { close: () => void }) {
  const who = session.get();
  return (
    <Dialog title={t("password.title")} button={t("password.title")} close={close} fields={[
      { name: "old_pwd", label: "password.old", kind: "password" },
      { name: "new_pwd", label: "user.password_new", kind: "password" },
      { name: "repeated", label: "password.repeat", kind: "password" },
    ]} act={async ({ repeated, ...passwords }) => {
      if (repeated !== passwords.new_pwd) throw new Error(t("password.differs"));
      await call("POST", path`users/${who?.name ?? ""}/change_pwd`, passwords);
      end();
      say(t("password.changed"));
    }}>
      {who?.passwordExpired && <p>{t("password.expired")}</p>}
    </Dialog>
  );
}

/** All that a user with an expired password sees. Cancelling logs the user out. */
export function ExpiredPassword() {
  const cancel = () => {
    if (session.get()?.passwordExpired) void logOut();
  };
  return <main class="login"><OwnPassword close={cancel} /></main>;
}
