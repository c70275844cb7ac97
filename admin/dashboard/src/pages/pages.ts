// The entry point of the file with the broker's pages, which the home page does not need.

export { AccessRules } from "./AccessRules";
export { Alarms } from "./Alarms";
export { Audit } from "./Audit";
export { Bans } from "./Bans";
export { ClientPage } from "./Client";
export { Clients } from "./Clients";
export { Delayed } from "./Delayed";
export { Groups } from "./Groups";
export { Log } from "./Log";
export { Retained } from "./Retained";
export { Tool } from "./Tool";
export { Topics } from "./Topics";
export { Users } from "./Users";
