// Why a connection has ended, in the chosen language.

import { serverText } from "./messages";
import { known } from "./texts";

/** @param reason  a word such as `keepalive_timeout`, or a sentence of the broker */
export function reasonText(reason: string | null | undefined): string {
  return known(`reason.${reason}`) ?? serverText(reason);
}
