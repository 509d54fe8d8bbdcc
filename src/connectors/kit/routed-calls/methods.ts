import type { Site } from '../../../core/ports/placement.js';
import type { ConnectorContext } from '../connector.js';
import type { AnyHandler, BidiCall, ServerStreamCall, ServiceHandlers, UnaryCall } from '../grpc-call.js';
import type { MethodDefinition, ServiceDefinition } from '../grpc-service.js';
import type { GrpcStatus } from '../grpc-status.js';

export type Unary = UnaryCall<unknown, unknown>;
export type Subscription = ServerStreamCall<unknown, unknown>;
export type Bidi = BidiCall<unknown, unknown>;
export type AnyCall = Unary | Subscription | Bidi;

/** Where a call is served, by its (first) request. Undefined, or a throw: where it arrived. */
export type SiteOf = (request: never) => Site | undefined;

export interface RoutingOptions {
  readonly context: Pick<ConnectorContext, 'placement' | 'identity' | 'log'> & {
    readonly broker: Pick<ConnectorContext['broker'], 'baseOf' | 'queueStats' | 'logStats'>;
  };
  /** What the connector is called between nodes. */
  readonly name: string;
  /** The fields that handlers read, besides `authorization` and `grpc-timeout`: no others are carried. */
  readonly metadata?: readonly string[];
  /** The status of whatever was caught. */
  readonly refusal: (caught: unknown) => GrpcStatus;
  /** How a stream ends that is to be opened again; without it, by the refusal of `unavailable`. */
  readonly reopen?: GrpcStatus;
}

export interface RoutedService {
  /** The codecs of methods with a site have to work in both directions. */
  readonly definition: ServiceDefinition;
  /** With authentication and access rules in front: they are asked at the node that serves. */
  readonly handlers: ServiceHandlers;
  /** By method. The others are served where they arrive. */
  readonly sites: Readonly<Record<string, SiteOf>>;
  /** Unary methods that may wait for long: a drain does not wait for another node's answer to them. */
  readonly waiting?: ReadonlySet<string>;
  /** By method: what a drain answers those with, as if their wait were over. Else they are refused. */
  readonly emptyAnswers?: Readonly<Record<string, unknown>>;
  /** Methods that are answered however the cluster is. */
  readonly open?: ReadonlySet<string>;
}

export interface RoutedMethod extends MethodDefinition {
  readonly handler: AnyHandler;
  readonly siteOf: SiteOf | undefined;
  readonly waits: boolean;
  readonly emptyAnswer: unknown;
}

export const ROUTED_LIMITS = {
  /** Bytes of messages in one direction of a stream that the other node has not got rid of; above it the sender is held back. */
  windowBytes: 256 * 1024,
  /** What a message counts for in the window besides its bytes, so that empty ones fill it too. */
  messageOverheadBytes: 64,
  /** Larger messages are cut into chunks of this size, smaller ones share one. */
  chunkBytes: 256 * 1024,
} as const;
