// The broker's settings as its schema declares them, and their help in the chosen language.

import type { Missing } from "../api";
import type { Json } from "../data/types";
import type { Narrow, Reply } from "../replies";
import { language } from "../settings";
import { useAnswer } from "../useAnswer";

export type Schema = Reply<"GET /configs_schema">;
export type Declared = Schema["settings"][number];
export type Changes = Narrow<Reply<"GET /configs_changed">, { sections: Record<string, { values: Json }>; missing?: Missing[] }>;

export const written = (value: unknown) => (typeof value === "string" && value !== "" ? value : JSON.stringify(value));

/** The key of a setting within its section. */
export const nameIn = (section: string, key: string) => key.slice(section === "" ? 0 : section.length + 1);

export type Translate = (english: string) => string;

/** Translates the schema's help and units. They stay English until the file has arrived. */
export function useHelp(): Translate {
  const chinese = language.use() === "zh";
  const { value } = useAnswer<Record<string, string>>(chinese ? "settings.zh" : undefined, 0,
    async () => (await import("../../texts/settings.zh.json")).default);
  // Links lead to other pages of the reference.
  return (english) => (chinese && value?.[english]) || english.replace(/\[([^\]]+)\]\([^)]+\)/g, "$1");
}
