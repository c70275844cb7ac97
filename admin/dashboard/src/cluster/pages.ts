// The entry point of the file that the browser loads when a page of the cluster is opened.

export { ClusterPage } from "./ClusterPage";
export { NodePage } from "./NodePage";
