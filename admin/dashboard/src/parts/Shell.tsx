// What is around every page: how the broker is, the way to the other pages, keys.

import type { ComponentChildren } from "preact";
import { useEffect, useLayoutEffect, useState } from "preact/hooks";
import { mayOpen, pageAt } from "../rights";
import { go, link, route } from "../route";
import { end, ownTenant, session } from "../session";
import { choose, language, theme, type Theme } from "../settings";
import { clock, known, short, t, type TextKey } from "../texts";
import type { Current } from "../types";
import { useAnswer } from "../useAnswer";
import { Badge, Said } from "./Notice";
import { logOut, OwnPassword } from "./OwnPassword";
import { useProblems } from "./Problem";

/** Pages by group, each with the key that follows `g`. The first group is always open. */
const menu: [TextKey, [page: string, title: TextKey, key: string][]][] = [
  ["menu.daily", [
    ["", "home.title", "h"], ["devices", "devices.title", "D"], ["jobs", "jobs.title", "J"],
    ["alarms", "alarms.title", "a"]]],
  ["menu.now", [
    ["overview", "overview.title", "o"], ["tenant", "overview.title", "o"],
    ["troubles", "troubles.title", "C"], ["log", "log.title", "l"], ["traces", "traces.title", "T"]]],
  ["menu.traffic", [
    ["clients", "clients.title", "c"], ["topics", "topics.title", "t"],
    ["retained", "retained.title", "r"], ["delayed", "delayed.title", "y"], ["groups", "groups.title", "g"],
    ["streams", "streams.title", "S"], ["tool", "tool.title", "p"]]],
  ["menu.devices", [
    ["device-kinds", "kinds.title", "K"], ["files", "files.title", "F"]]],
  ["menu.data", [
    ["data-rules", "data_rules.title", "q"], ["actions", "actions.title", "x"],
    ["sources", "sources.title", "f"], ["connectors", "connectors.title", "e"],
    ["validations", "validations.title", "V"], ["dead-letters", "dead.title", "z"]]],
  ["menu.access", [
    ["authentication", "authenticators.title", "v"], ["authorization", "acl_sources.title", "w"],
    ["hooks", "hooks.title", "H"], ["users", "users.title", "u"], ["rules", "rules.title", "s"],
    ["bans", "bans.title", "b"], ["keys", "keys.title", "k"], ["tenants", "tenants.title", "m"]]],
  ["menu.system", [
    ["nodes", "nodes.title", "n"], ["listeners", "listeners.title", "i"],
    ["settings", "settings.title", "E"], ["certificates", "certificates.title", "R"],
    ["audit", "audit.title", "d"]]],
];

/** The part of the menu that works for the session. */
function ownMenu(): typeof menu {
  return menu.map(([group, pages]): typeof menu[number] => [group, pages.filter(([page]) => mayOpen(page))])
    .filter(([, pages]) => pages.length > 0);
}

/** Pages about one thing, which write their own heading, and the list that each belongs to. */
export const listOf: Record<string, string> = {
  client: "clients", "data-rule": "data-rules", node: "nodes", device: "devices", "device-import": "devices", job: "jobs" };

function Figure({ name, value, tone }: { name: TextKey; value?: number; tone?: string }) {
  return (
    <div class={tone}>
      <dt>{t(name)}</dt>
      <dd>{value === undefined ? "–" : short(value)}</dd>
    </div>
  );
}

function Figures() {
  const { value: now, error } = useAnswer<Current>("monitor_current", 5_000);
  const active = useProblems().problems?.length;
  return (
    <dl class={`figures${error ? " old" : ""}`} title={error && t("error.unreachable")}>
      <Figure name="figure.clients" value={now?.live_connections ?? now?.connections} />
      <Figure name="figure.in" value={now?.received_msg_rate} />
      <Figure name="figure.out" value={now?.sent_msg_rate} />
      <Figure name="figure.dropped" value={now?.dropped_msg_rate} tone={now?.dropped_msg_rate ? "warn" : ""} />
      <a href={link("alarms")}><Figure name="figure.alarms" value={active} tone={active ? "bad" : ""} /></a>
    </dl>
  );
}

/** From every page: somebody calls and names a device. */
function Find() {
  return (
    <form class="find" role="search" onSubmit={(event) => {
      event.preventDefault();
      const field = event.currentTarget.querySelector("input");
      if (field?.value) go(link("search", "", { text: field.value }));
      if (field) field.value = "";
    }}>
      <input type="search" placeholder={t("find")} aria-label={t("find")} autocomplete="off" spellcheck={false} />
    </form>
  );
}

/** One further group is open, so that the menu fits a laptop's screen. */
function Menu({ here, leave }: { here: string; leave: () => void }) {
  const groups = ownMenu();
  const current = groups.find(([, pages]) => pages.some(([page]) => page === here))?.[0];
  const [opened, open] = useState<TextKey | undefined>(current);
  useEffect(() => open(current), [current]);
  return (
    <>
      {groups.map(([group, pages], i) => (
        <section key={group} aria-label={t(group)}>
          {i > 0 && (
            <h2>
              <button type="button" aria-expanded={group === opened}
                onClick={() => open(group === opened ? undefined : group)}>{t(group)}</button>
            </h2>
          )}
          {pages.map(([to, title]) => (
            <a href={link(to)} aria-current={here === to ? "page" : undefined}
              hidden={i > 0 && group !== opened} onClick={leave}>{t(title)}</a>
          ))}
        </section>
      ))}
    </>
  );
}

function Person({ changePassword }: { changePassword: () => void }) {
  const who = session.use();
  const language_ = language.use();
  const theme_ = theme.use();
  return (
    <div class="person">
      {who?.proof && <p class="caller"><b>{who.displayName ?? who.name}</b> {known(`role.${who.role}`) ?? who.role}</p>}
      {who?.proof
        ? <button type="button" onClick={logOut}>{t("login.leave")}</button>
        : <button type="button" onClick={end}>{t("login.act")}</button>}
      <a href={language_ === "zh" ? "manual/README.zh-CN.html" : "manual/index.html"} target="_blank">{t("menu.manual")}</a>
      <button type="button" lang={language_ === "zh" ? "en" : "zh-CN"}
        onClick={() => choose({ language: language_ === "zh" ? "en" : "zh" })}>
        {language_ === "zh" ? "English" : "中文"}
      </button>
      <select aria-label={t("theme.label")} value={theme_}
        onChange={(event) => choose({ theme: event.currentTarget.value as Theme })}>
        <option value="auto">{t("theme.auto")}</option>
        <option value="light">{t("theme.light")}</option>
        <option value="dark">{t("theme.dark")}</option>
      </select>
      {who?.local && <button type="button" onClick={changePassword}>{t("password.title")}</button>}
    </div>
  );
}

function typing(target: EventTarget | null): boolean {
  return target instanceof HTMLElement
    && (target.matches("input, select, textarea") || target.closest("dialog") !== null);
}

/** `/` goes to the search field, `g` and a letter to a page, `?` lists the letters. */
function useKeys(help: () => void) {
  useLayoutEffect(() => {
    let before = "";
    const press = (event: KeyboardEvent) => {
      if (typing(event.target) || event.ctrlKey || event.metaKey || event.altKey || event.key === "Shift") return;
      if (before === "g") {
        const found = ownMenu().flatMap(([, pages]) => pages).find(([, , key]) => key === event.key);
        if (found) go(link(found[0]));
        before = "";
        return;
      }
      before = event.key;
      if (event.key === "?") help();
      if (event.key === "/") {
        event.preventDefault();
        (document.querySelector<HTMLInputElement>("main input[type=search]")
          ?? document.querySelector<HTMLInputElement>(".find input"))?.focus();
      }
    };
    addEventListener("keydown", press);
    return () => removeEventListener("keydown", press);
  }, []);
}

function Keys({ close }: { close: () => void }) {
  return (
    <dialog ref={(it) => { if (it && !it.open) it.showModal(); }} onClose={close} aria-label={t("keys_help.title")}>
      <h2>{t("keys_help.title")}</h2>
      <dl class="facts">
        <div><dt><kbd>/</kbd></dt><dd>{t("keys_help.search")}</dd></div>
        {ownMenu().flatMap(([, pages]) => pages).map(([, title, key]) => (
          <div><dt><kbd>g</kbd> <kbd>{key}</kbd></dt><dd>{t(title)}</dd></div>
        ))}
      </dl>
      <footer><button type="button" onClick={close}>{t("act.close")}</button></footer>
    </dialog>
  );
}

export function Shell({ children }: { children: ComponentChildren }) {
  const { page, hash } = route.use();
  const [open, show] = useState(false);
  const [help, ask] = useState(false);
  const [changing, change] = useState(false);
  useKeys(() => ask(true));
  useEffect(() => show(false), [page]);
  const here = listOf[page] ?? pageAt(page);
  const tenant = ownTenant();
  const expiry = session.get()?.passwordExpiresAt ?? Infinity;
  return (
    <>
      <a class="skip" href="#main" onClick={(event) => {
        event.preventDefault();
        document.getElementById("main")?.focus();
      }}>{t("menu.skip")}</a>
      <header>
        <button type="button" class="menu" aria-expanded={open} aria-controls="menu" aria-label={t("menu.label")}
          onClick={() => show(!open)}>☰</button>
        <a class="brand" href={link("")}>Troupe</a>
        {tenant ? <Badge tone="calm">{tenant}</Badge> : mayOpen("overview") && <Figures />}
        {mayOpen("search") && <Find />}
      </header>
      <nav id="menu" class={open ? "open" : ""} aria-label={t("menu.label")}>
        <Menu here={here} leave={() => show(false)} />
        <Person changePassword={() => change(true)} />
      </nav>
      <main id="main" tabIndex={-1} data-route={hash}>
        {session.get()?.proof === "" && <p class="notice">{t("login.reading")}</p>}
        {expiry < Date.now() + 7 * 86_400_000 && <p class="notice">{t("password.expires", { at: clock(expiry, false) })}</p>}
        {children}
      </main>
      <Said />
      {changing && <OwnPassword close={() => change(false)} />}
      {help && <Keys close={() => ask(false)} />}
    </>
  );
}
