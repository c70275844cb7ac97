// The entry point of the file that the browser loads when a page of the rule engine is opened.

import { Resources } from "../pages/Resources";

export { DataRulePage } from "../pages/DataRule";
export { DataRules } from "../pages/DataRules";
export { DeadLetters } from "../pages/DeadLetters";
export const Connectors = () => <Resources kind="connectors" />;
export const Actions = () => <Resources kind="actions" />;
export const Sources = () => <Resources kind="sources" />;
