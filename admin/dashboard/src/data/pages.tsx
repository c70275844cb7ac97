// The entry point of the file that the browser loads when a page of the rule engine or of
// the access back ends is opened. They share their forms.

import { Resources } from "../pages/Resources";
import { Backends } from "./Backends";

export { DataRulePage } from "../pages/DataRule";
export { DataRules } from "../pages/DataRules";
export { DeadLetters } from "../pages/DeadLetters";
export { Hooks } from "./Hooks";
export { Validations } from "./Validations";
export const Connectors = () => <Resources kind="connectors" />;
export const Actions = () => <Resources kind="actions" />;
export const Sources = () => <Resources kind="sources" />;
export const Authenticators = () => <Backends chain="authentication" />;
export const AclSources = () => <Backends chain="authorization/sources" />;
