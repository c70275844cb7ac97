// The entry point of the file that the browser loads when a page of device management is opened.

export { DevicePage } from "./DevicePage";
export { Devices } from "./Devices";
export { Files } from "./Files";
export { ImportPage } from "./ImportPage";
export { JobPage } from "./JobPage";
export { Jobs } from "./Jobs";
export { Kinds } from "./Kinds";
