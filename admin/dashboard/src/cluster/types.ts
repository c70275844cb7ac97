// Names for the responses that the pages of the cluster read.

import type { Reply, RowOf } from "../replies";

export type ClusterStatus = NonNullable<Reply<"GET /cluster">["status"]>;
export type Member = ClusterStatus["nodes"][number];
export type Shard = ClusterStatus["shards"][number];
export type Replica = Shard["replicas"][number];
export type Move = ClusterStatus["placement"]["moves"][number];
export type Zone = ClusterStatus["zones"][number];
export type Problem = ClusterStatus["problems"][number];
export type Link = RowOf<"GET /nodes/{node}/links">;
export type Channel = Link["channels"]["consensus"];
export type Drain = Reply<"GET /cluster/drain">["nodes"][number];
export type Backup = RowOf<"GET /backups">;
export type ClusterVersion = Reply<"GET /cluster/version">;
export type NodeVersion = ClusterVersion["nodes"][number];
export type Verification = Reply<"GET /cluster/verify">;
export type VerificationResult = NonNullable<Verification["last"]>;
export type SiteStatus = Reply<"GET /sites">;
export type SiteNode = SiteStatus["nodes"][number];
export type Switchover = NonNullable<SiteStatus["switch"]>;
export type Promotion = Reply<"GET /sites/promotion">;
