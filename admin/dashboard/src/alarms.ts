// The text of an alarm in the chosen language.

import { language } from "./settings";
import { known } from "./texts";
import type { Alarm } from "./types";

/** The server's message is in English and has the details, so a translation precedes it. */
export function alarmText({ name, message }: Pick<Alarm, "name" | "message">): string {
  if (language.get() === "en") return message;
  const [kind, ...subject] = name.split(":");
  const translated = known(`alarm.${kind}`, { name: subject.join(":") });
  return translated ? `${translated} (${message})` : message;
}
