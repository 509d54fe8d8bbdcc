import type { TargetDescription } from '../target.ts';

/* The registry entries of EventBridge. Fields in AWS's spelling are stored and returned as the client gave them. Times are in Unix ms. */

export const BUS_KIND = 'aws.event-bus';
export const RULE_KIND = 'aws.event-rule';
export const ARCHIVE_KIND = 'aws.event-archive';
export const REPLAY_KIND = 'aws.event-replay';
export const CONNECTION_KIND = 'aws.event-connection';
export const DESTINATION_KIND = 'aws.event-api-destination';
/** One entry for each queue of pending deliveries, by its channel. */
export const DELIVERY_QUEUE_KIND = 'aws.delivery-queue';

export type TagTable = Readonly<Record<string, string>>;

/** A target as PutTargets got it. */
export interface RuleTarget extends TargetDescription {
  readonly Id: string;
  readonly Input?: string;
  readonly InputPath?: string;
  readonly InputTransformer?: {
    readonly InputPathsMap?: Readonly<Record<string, string>>;
    readonly InputTemplate: string;
  };
}

export interface RuleRecord {
  readonly pattern?: string | undefined;
  /** A `rate` or `cron` expression. */
  readonly schedule?: string | undefined;
  /** When the rule got its schedule or was last enabled. A rate counts from then. */
  readonly scheduledAt?: number | undefined;
  readonly state: 'ENABLED' | 'DISABLED' | 'ENABLED_WITH_ALL_CLOUDTRAIL_MANAGEMENT_EVENTS';
  readonly description?: string | undefined;
  readonly roleArn?: string | undefined;
  /** The key of the archive that manages the rule. */
  readonly archive?: string | undefined;
  readonly targets: readonly RuleTarget[];
  /** Who created it or last changed where it delivers. */
  readonly owner?: string | undefined;
  readonly tags: TagTable;
  /** The region that its creator signed for. Absent: not known, or not of interest. */
  readonly region?: string;
}

export interface BusRecord {
  readonly createdAt: number;
  readonly modifiedAt: number;
  /** `Description`, and the other settings, which have no effect. */
  readonly settings: Readonly<Record<string, unknown>>;
  readonly policy?: string | undefined;
  readonly tags: TagTable;
}

export interface ArchiveRecord {
  /** The key of its bus, which may have been deleted. */
  readonly bus: string;
  readonly createdAt: number;
  readonly description?: string | undefined;
  readonly pattern?: string | undefined;
  /** 0 = for ever. */
  readonly retentionDays: number;
}

export interface ReplayRecord {
  /** Who started it. */
  readonly owner?: string | undefined;
  readonly archive: string;
  readonly bus: string;
  readonly description?: string | undefined;
  readonly ruleArns?: readonly string[] | undefined;
  /** The keys of those rules. */
  readonly rules?: readonly string[] | undefined;
  /** The range of event times, both ends included. */
  readonly from: number;
  readonly to: number;
  readonly state: 'STARTING' | 'RUNNING' | 'COMPLETED' | 'CANCELLED' | 'FAILED';
  readonly stateReason?: string;
  readonly startedAt: number;
  readonly endedAt?: number;
  /** While it runs: the next sequence of the archive's log to read, and the last one. */
  readonly cursor?: { readonly next: number; readonly last: number };
  readonly lastEventTime?: number | undefined;
}

export interface HttpParameter {
  readonly Key: string;
  readonly Value: string;
  readonly IsValueSecret?: boolean | undefined;
}

export type ConnectionHttpParameters = Readonly<
  Partial<Record<'HeaderParameters' | 'QueryStringParameters' | 'BodyParameters', readonly HttpParameter[]>>
>;

export interface OAuthParameters {
  readonly AuthorizationEndpoint: string;
  readonly HttpMethod: string;
  readonly ClientParameters: { readonly ClientID: string; readonly ClientSecret: string };
  readonly OAuthHttpParameters?: ConnectionHttpParameters | undefined;
}

/** Holds secrets. Only `shownAuth` may turn it into a response. */
export interface AuthParameters {
  readonly BasicAuthParameters?: { readonly Username: string; readonly Password: string };
  readonly ApiKeyAuthParameters?: { readonly ApiKeyName: string; readonly ApiKeyValue: string };
  readonly OAuthParameters?: OAuthParameters;
  readonly InvocationHttpParameters?: ConnectionHttpParameters | undefined;
}

export interface ConnectionRecord {
  /** The last part of its ARN. */
  readonly id: string;
  /** A part of its `SecretArn`. */
  readonly secretId: string;
  readonly description?: string | undefined;
  readonly authorizationType: string;
  /** Absent once it has been deauthorized. */
  readonly auth?: AuthParameters | undefined;
  readonly createdAt: number;
  readonly modifiedAt: number;
  readonly authorizedAt: number;
}

export interface DestinationRecord {
  /** The last part of its ARN. */
  readonly id: string;
  readonly description?: string | undefined;
  /** The key and the id of its connection. */
  readonly connection: string;
  readonly connectionId: string;
  readonly endpoint: string;
  /** Who has set the endpoint. */
  readonly owner?: string | undefined;
  readonly method: string;
  readonly ratePerSecond: number;
  readonly createdAt: number;
  readonly modifiedAt: number;
}

export function isActive({ state }: ReplayRecord): boolean {
  return state === 'STARTING' || state === 'RUNNING';
}
