// The responses of the admin API, as far as the console uses them. Times are Unix milliseconds, and rates are per second.

export type Pairs = Readonly<Record<string, string>>;

export interface Overview {
  readonly version: string;
  readonly uptimeSeconds: number;
  readonly queues: number;
  readonly messages: { readonly ready: number; readonly delayed: number; readonly inFlight: number };
  readonly connections: Readonly<Record<string, number>>;
  readonly memoryBytes: number;
  readonly store: { readonly usedBytes: number; readonly freeBytes: number };
  readonly refuses?: string;
}

export interface Stats {
  readonly ready?: number;
  readonly delayed?: number;
  readonly inFlight?: number;
  readonly bytes?: number;
  readonly events?: number;
  readonly consumers?: number;
  readonly oldestAgeMs?: number;
  readonly idleMs?: number;
  readonly inRate?: number;
  readonly outRate?: number;
}

export interface Problem {
  readonly code: string;
  readonly message: string;
}

export interface Resource {
  readonly kind: string;
  readonly id: string;
  readonly type: string;
  readonly protocol: string;
  readonly name: string;
  readonly role: 'queue' | 'topic' | 'route';
  readonly channel?: string;
  readonly definition: Readonly<Record<string, unknown>>;
  readonly addresses?: { readonly url?: string; readonly arn?: string; readonly name?: string };
  readonly links: readonly { readonly relation: string; readonly kind: string; readonly id: string }[];
  readonly stats: Stats;
  readonly subscriptions?: number;
}

export interface ResourceList {
  readonly resources: readonly Resource[];
  readonly total: number;
  readonly counts: Readonly<Record<string, number>>;
}

export interface Related {
  readonly relation: string;
  readonly direction: 'in' | 'out';
  readonly kind: string;
  readonly id: string;
  readonly type: string;
  readonly name: string;
  readonly missing?: true;
  readonly label?: string;
}

export interface ResourceDetail extends Resource {
  readonly actions: readonly string[];
  readonly related: readonly Related[];
  readonly relatedTotal: number;
  readonly consumers: readonly { readonly name: string; readonly kind: 'consumer' | 'receive' }[];
  readonly problems: readonly Problem[];
}

export interface Field {
  readonly path: readonly string[];
  readonly type: 'text' | 'number' | 'boolean' | 'choice' | 'json' | 'map';
  readonly help: string;
  readonly required?: boolean;
  readonly default?: unknown;
  readonly min?: number;
  readonly max?: number;
  readonly unit?: string;
  readonly choices?: readonly string[];
  readonly fixed?: boolean;
  readonly advanced?: boolean;
  readonly references?: string;
}

export interface Kind {
  readonly kind: string;
  readonly protocol: string;
  readonly type: string;
  readonly enabled: boolean;
  readonly actions: readonly string[];
  readonly fields: readonly Field[];
}

export interface HistoryPoint {
  readonly at: number;
  readonly ready: number;
  readonly delayed: number;
  readonly inFlight: number;
  readonly oldestAgeMs: number;
  readonly inRate: number;
  readonly outRate: number;
  readonly deadLetterRate: number;
}

export interface TopologyNode {
  readonly id: string;
  readonly kind: string;
  readonly resourceId?: string;
  readonly type: string;
  readonly protocol: string;
  readonly name: string;
  readonly role: string;
  readonly missing?: true;
  readonly stats: Stats;
  readonly problems: readonly Problem[];
}

export interface TopologyEdge {
  readonly id: string;
  readonly from: string;
  readonly to: string;
  readonly relation: string;
  readonly label?: string;
  readonly resource?: { readonly kind: string; readonly id: string };
  readonly rate?: number;
}

export interface Topology {
  readonly nodes: readonly TopologyNode[];
  readonly edges: readonly TopologyEdge[];
  readonly total: number;
  readonly truncated: boolean;
}

export interface Message {
  readonly ref: string;
  readonly messageId: string;
  readonly state: string;
  readonly body: string;
  readonly bodyEncoding: 'text' | 'base64';
  readonly bytes: number;
  readonly attributes: Pairs;
  readonly properties: Pairs;
  readonly groupId?: string;
  readonly routingKey?: string;
  readonly priority?: number;
  readonly deliveryCount: number;
  readonly enqueuedAt: number;
  readonly delayedUntil?: number;
  readonly expiresAt?: number;
  readonly deadLetter?: {
    readonly source?: string;
    readonly sourceName?: string;
    readonly reason: string;
    readonly deliveryCount?: number;
  };
}

export interface MessageFilter {
  readonly text?: string;
  readonly fields?: Pairs;
  readonly attributes?: Pairs;
}

/** One step of browsing or searching. Without a cursor, it is the last. */
export interface MessageStep {
  readonly messages: readonly Message[];
  readonly examined?: number;
  readonly total: number;
  readonly cursor?: string;
}

/** A stored or live event. */
export interface LogEvent {
  readonly id: string;
  readonly clientId: string;
  readonly metadata: string;
  readonly tags: Pairs;
  readonly body: string;
  readonly bodyEncoding: 'text' | 'base64';
  readonly bytes: number;
  readonly sequence?: number;
  readonly storedAt?: number;
  readonly sentAt?: number;
  readonly channel?: string;
}

export interface TraceEvent {
  readonly event: string;
  readonly at: number;
  readonly resource: string;
  readonly resourceKind?: string;
  readonly messageId: string;
  readonly parentId?: string;
  readonly source?: string;
  readonly target?: string;
  readonly reason?: string;
  readonly client?: string;
  readonly consumer?: string;
  readonly attempt?: number;
  readonly status?: number;
  readonly delayMs?: number;
  readonly heldMs?: number;
}
