// What a person has chosen for this browser: language and colours.

import { store } from "./store";

export type Language = "en" | "zh";
export type Theme = "auto" | "light" | "dark";

/** Browsers that keep nothing for this site still show it. */
function kept(name: string): string | null {
  try {
    return localStorage.getItem(`troupe.${name}`);
  } catch {
    return null;
  }
}

function keep(name: string, value: string): void {
  try {
    localStorage.setItem(`troupe.${name}`, value);
  } catch {
    // It holds until the page is closed.
  }
}

function firstLanguage(): Language {
  const chosen = kept("language");
  if (chosen === "en" || chosen === "zh") return chosen;
  return navigator.language.toLowerCase().startsWith("zh") ? "zh" : "en";
}

function firstTheme(): Theme {
  const chosen = kept("theme");
  return chosen === "light" || chosen === "dark" ? chosen : "auto";
}

export const language = store<Language>(firstLanguage());
export const theme = store<Theme>(firstTheme());

const system = matchMedia("(prefers-color-scheme: dark)");
/** Whether the page is dark now, chosen or by what the system says. */
export const dark = store(false);
system.addEventListener("change", apply);

/** A dictionary is empty until its language is chosen, so that a browser loads only one. */
export const dictionaries: Record<Language, Record<string, string>> = { en: {}, zh: {} };

/** What each language says in place of the broker's own messages, by their patterns; see messages.ts. */
export const messagePatterns: Record<Language, Record<string, string>> = { en: {}, zh: {} };

/** The build splits each language into the texts of the first page's code, and the rest. */
type Part = "first" | "rest";

const textFiles: Record<Language, Record<Part, () => Promise<{ default: Record<string, string> }>>> = {
  en: { first: () => import("../generated/en.first.json"), rest: () => import("../generated/en.rest.json") },
  zh: { first: () => import("../generated/zh.first.json"), rest: () => import("../generated/zh.rest.json") },
};

const messageFiles = { en: () => import("../texts/messages.en.json"), zh: () => import("../texts/messages.zh.json") };

export async function loadTexts(of: Language, part: Part): Promise<void> {
  const [texts, messages] = await Promise.all([textFiles[of][part](), messageFiles[of]()]);
  Object.assign(dictionaries[of], texts.default);
  messagePatterns[of] = messages.default;
}

export function choose(settings: { language?: Language; theme?: Theme }): void {
  const chosen = settings.language;
  if (chosen) {
    keep("language", chosen);
    // An upgraded broker no longer has the file, so a failure reloads the document.
    Promise.all([loadTexts(chosen, "first"), loadTexts(chosen, "rest")]).then(() => {
      language.set(chosen);
      apply();
    }, () => location.reload());
  }
  if (settings.theme) {
    keep("theme", settings.theme);
    theme.set(settings.theme);
  }
  apply();
}

/** Tells the document, for its style sheet and for screen readers. */
export function apply(): void {
  document.documentElement.lang = language.get() === "zh" ? "zh-CN" : "en";
  const now = theme.get() === "dark" || (theme.get() === "auto" && system.matches);
  document.documentElement.classList.toggle("dark", now);
  if (now !== dark.get()) dark.set(now);
}
