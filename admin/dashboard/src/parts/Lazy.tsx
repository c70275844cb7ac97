// Loads the code and the texts of a page when the page is opened, so that the first page stays small.

import type { JSX } from "preact";
import { useEffect, useState } from "preact/hooks";
import { language, loadTexts } from "../settings";
import { t } from "../texts";
import { Empty, Failure } from "./Notice";

type Page = () => JSX.Element | null;

/** The page that the loaded file exports under this name. */
export function lazy<Name extends string>(load: () => Promise<Record<Name, Page>>, name: Name): Page {
  return () => {
    const [{ Loaded, failed }, set] = useState<{ Loaded?: Page; failed?: boolean }>({});
    useEffect(() => {
      Promise.all([load().then((file): Page => file[name]), loadTexts(language.get(), "rest")])
        .then(([page]) => set({ Loaded: page }), () => set({ failed: true }));
    }, []);
    if (Loaded) return <Loaded />;
    // An upgraded broker no longer has the file, and browsers remember a failed import.
    // Only reloading the document helps in both cases.
    return failed
      ? <Failure error={new Error(t("error.not_loaded"))} again={() => location.reload()} />
      : <Empty>{t("wait")}</Empty>;
  };
}
