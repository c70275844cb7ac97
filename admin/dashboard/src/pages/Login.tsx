import { useState } from "preact/hooks";
import { call, CallError } from "../api";
import { choose, language } from "../settings";
import { begin, type Session } from "../session";
import { t } from "../texts";
import { Failure } from "../parts/Notice";

type Rights = Pick<Session, "role" | "payloads">;

/** A person has a name and a password, a key of the API an identifier and a secret. */
async function logIn(name: string, password: string): Promise<Session> {
  try {
    const answer = await call<Rights & { token: string }>("POST", "login", { username: name, password });
    return { proof: `Bearer ${answer.token}`, name, role: answer.role, payloads: answer.payloads };
  } catch (problem) {
    if (!(problem instanceof CallError) || problem.code !== "API_KEY_NOT_ALLOW") throw problem;
    const raw = new TextEncoder().encode(`${name}:${password}`);
    const proof = `Basic ${btoa(String.fromCharCode(...raw))}`;
    const { role, payloads } = await call<Rights>("GET", "whoami", undefined, undefined, proof);
    return { proof, name, role, payloads };
  }
}

export function Login() {
  const [error, fail] = useState<Error>();
  const [busy, work] = useState(false);
  const submit = async (event: Event) => {
    event.preventDefault();
    const data = new FormData(event.currentTarget as HTMLFormElement);
    work(true);
    fail(undefined);
    try {
      begin(await logIn(`${data.get("username")}`, `${data.get("password")}`));
    } catch (problem) {
      fail(problem as Error);
      work(false);
    }
  };
  return (
    <main class="login">
      <form onSubmit={submit}>
        <h1>Troupe</h1>
        <label class="field">
          <span>{t("login.name")}</span>
          <input name="username" required autocomplete="username" autocapitalize="none" spellcheck={false}
            ref={(it) => it?.focus()} />
        </label>
        <label class="field">
          <span>{t("login.password")}</span>
          <input name="password" type="password" required autocomplete="current-password" />
        </label>
        {error && <Failure error={error} />}
        <button type="submit" class="main" disabled={busy}>{t("login.act")}</button>
        <p class="help">{t("login.help")}</p>
        <button type="button" class="quiet" lang={language.get() === "zh" ? "en" : "zh-CN"}
          onClick={() => choose({ language: language.get() === "zh" ? "en" : "zh" })}>
          {language.get() === "zh" ? "English" : "中文"}
        </button>
      </form>
    </main>
  );
}
