import { useEffect, useState } from "preact/hooks";
import { call, CallError } from "../api";
import type { Reply } from "../replies";
import { choose, language } from "../settings";
import { begin, sessionOf, splitRole, type Session } from "../session";
import { beginSso, ssoFailure, withoutStatus } from "../sso";
import { t } from "../texts";
import { useAnswer } from "../useAnswer";
import { FieldInput } from "../parts/Dialog";
import { Failure, Said } from "../parts/Notice";
import { QrCode } from "../parts/QrCode";

interface Credentials {
  username: string;
  password: string;
  backend: string;
}

/** What a user who has yet to enrol adds to an authenticator app. */
interface Enrolment {
  secret: string;
  uri: string;
}

/** A person has a name and a password, a key of the API an identifier and a secret. */
async function logIn({ username, password, backend }: Credentials, code?: string): Promise<Session> {
  try {
    return sessionOf(await call<Reply<"POST /login">>("POST", backend === "ldap" ? "sso/login/ldap" : "login", { username, password, mfa_token: code }));
  } catch (problem) {
    if (!(problem instanceof CallError) || problem.code !== "API_KEY_NOT_ALLOW") throw problem;
    const raw = new TextEncoder().encode(`${username}:${password}`);
    const proof = `Basic ${btoa(String.fromCharCode(...raw))}`;
    const { name, role, payloads, scopes } = await call<Reply<"GET /whoami">>("GET", "whoami", undefined, undefined, proof);
    return { proof, name, ...splitRole(role), payloads, scopes };
  }
}

/** The server's messages are in English, so the usual refusals have texts of their own. */
function translated(problem: Error): Error {
  if (!(problem instanceof CallError)) return problem;
  if (problem.code === "BAD_MFA_TOKEN") return new Error(t("login.wrong_code"));
  if (language.get() === "en") return new Error(problem.message);
  const text = ({ 401: "login.wrong", 403: "login.no_role", 429: "login.locked", 503: "login.unavailable" } as const)[problem.status as 401];
  return text ? new Error(t(text)) : problem;
}

const focus = (field: HTMLInputElement | null) => field?.focus();

export function Login() {
  const [error, fail] = useState(ssoFailure.get());
  useEffect(() => ssoFailure.set(undefined), []);
  const [busy, work] = useState(false);
  // Set once the server has accepted the password and asks for a code.
  const [accepted, accept] = useState<Credentials>();
  const [enrolment, enrol] = useState<Enrolment>();
  const backends = useAnswer<string[]>("sso/running").value ?? [];
  const restart = () => {
    accept(undefined);
    fail(undefined);
  };
  // The form stays usable meanwhile, because a slow provider must not keep local users out.
  const leaveForProvider = () => {
    fail(undefined);
    beginSso().catch((problem: Error) => fail(withoutStatus(problem)));
  };
  const submit = async (event: Event) => {
    event.preventDefault();
    const data = new FormData(event.currentTarget as HTMLFormElement);
    const entered = (name: string) => `${data.get(name) ?? ""}`;
    const credentials = accepted ?? { username: entered("username"), password: entered("password"), backend: entered("backend") };
    work(true);
    fail(undefined);
    try {
      begin(await logIn(credentials, accepted && entered("code").replaceAll(" ", "")));
    } catch (problem) {
      const details = problem instanceof CallError ? problem.details : {};
      if (details.error === "missing_mfa_token") {
        enrol(details.secret ? { secret: `${details.secret}`, uri: `${details.uri}` } : undefined);
        accept(credentials);
      } else {
        fail(translated(problem as Error));
      }
      work(false);
    }
  };
  return (
    <main class="login">
      <form onSubmit={submit}>
        <h1>Troupe</h1>
        {accepted ? (
          <div key="code">
            {enrolment && (
              <>
                <p>{t("login.enrol")}</p>
                <QrCode text={enrolment.uri} label={t("login.qr")} />
                <p><code class="secret">{enrolment.secret}</code></p>
              </>
            )}
            <label class="field">
              <span>{t("login.code")}</span>
              <input name="code" required inputMode="numeric" autocomplete="one-time-code" pattern=" *[0-9]{3} ?[0-9]{3} *" ref={focus} />
            </label>
          </div>
        ) : (
          <div key="password">
            <label class="field">
              <span>{t("login.name")}</span>
              <input name="username" required autocomplete="username" autocapitalize="none" spellcheck={false} ref={focus} />
            </label>
            <label class="field">
              <span>{t("login.password")}</span>
              <input name="password" type="password" required autocomplete="current-password" />
            </label>
            {backends.includes("ldap") && <FieldInput field={{ name: "backend", label: "login.backend", options: [
              ["ldap", t("login.backend_ldap")], ["local", t("login.backend_local")]] }} />}
          </div>
        )}
        {error && <Failure error={error} />}
        <button type="submit" class="main" disabled={busy}>{t("login.act")}</button>
        {!accepted && backends.includes("oidc") && <button type="button" class="sso" onClick={leaveForProvider}>{t("login.sso")}</button>}
        {!(accepted && enrolment) && <p class="help">{t(accepted ? "login.code_help" : "login.help")}</p>}
        {accepted && <button type="button" class="quiet" onClick={restart}>{t("act.cancel")}</button>}
        <button type="button" class="quiet" lang={language.get() === "zh" ? "en" : "zh-CN"}
          onClick={() => choose({ language: language.get() === "zh" ? "en" : "zh" })}>
          {language.get() === "zh" ? "English" : "中文"}
        </button>
      </form>
      <Said />
    </main>
  );
}
