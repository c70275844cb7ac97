// When the certificate of a device expires.

import { Badge } from "../parts/Notice";
import { moment, t } from "../texts";
import { timeText } from "./parts";

const WARNING_DAYS = 30;
export const EXPIRING = `certificate_days_left < ${WARNING_DAYS}`;

export function Expiry({ at }: { at: string }) {
  const days = Math.floor(((moment(at) ?? 0) - Date.now()) / 86_400_000);
  return (
    <>
      {timeText(at)}{" "}
      {days < 0 && <Badge tone="bad">{t("device_certificate.expired")}</Badge>}
      {days >= 0 && days < WARNING_DAYS && <Badge tone="warn">{t("device_certificate.days_left", { n: days })}</Badge>}
    </>
  );
}
