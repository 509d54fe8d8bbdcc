import type { RoutingTarget } from '../../../../core/ports/placement.ts';
import type { ConnectorContext } from '../../connector.ts';
import type {
  AnyHandler,
  BidiCall,
  ServerStreamCall,
  ServiceHandlers,
  UnaryCall,
} from '../../../../transport/grpc/service-calls.ts';
import type { MethodDefinition, ServiceDefinition } from '../../../../transport/grpc/service-definition.ts';
import type { GrpcStatus } from '../../../../transport/grpc/status-codes.ts';

export type Unary = UnaryCall<unknown, unknown>;
export type Subscription = ServerStreamCall<unknown, unknown>;
export type Bidi = BidiCall<unknown, unknown>;
export type AnyCall = Unary | Subscription | Bidi;

/** Finds a call's routing target from its first request. If it returns undefined or throws, the call runs where it arrived. */
export type TargetOf = (request: never) => RoutingTarget | undefined;

/**
 * Gives the first request with which a stream continues at another leader. It is called for each request of the stream, with its previous
 * result. The result must have no effect but to open the stream.
 */
export type OpeningOf = (request: never, opening: never) => unknown;

export interface RoutingOptions {
  readonly context: Pick<ConnectorContext, 'placement' | 'identity' | 'log' | 'clock'> & {
    readonly clients?: { readonly hasRules: boolean };
    readonly ownBroker: Pick<ConnectorContext['ownBroker'], 'baseOf' | 'queueStats' | 'logStats'>;
  };
  /** The connector's name between nodes. */
  readonly name: string;
  /** Metadata fields to forward in addition to `authorization` and `grpc-timeout`. */
  readonly metadata?: readonly string[];
  /** Converts an error into the connector's gRPC status. */
  readonly refusal: (caught: unknown) => GrpcStatus;
  /** The status that tells a client to reopen its stream. The default is the connector's status for `unavailable`. */
  readonly reopen?: GrpcStatus;
}

export interface RoutedService {
  /** The codecs of a method with a routing target must both encode and decode. */
  readonly definition: ServiceDefinition;
  /** They include authentication and access checks, which therefore run on the leader. */
  readonly handlers: ServiceHandlers;
  /** By method name. Other methods run where they arrive. */
  readonly targets: Readonly<Record<string, TargetOf>>;
  /** Unary methods that are long polls. A draining node does not wait for the leader's answer to them. */
  readonly waiting?: ReadonlySet<string>;
  /** Unary methods that may run twice, so that they are repeated if their leader fails. Calls to the controller never are. */
  readonly repeatable?: ReadonlySet<string>;
  /** Unary methods that act on the leases of the queue that is their routing target. See `LeaseCalls`. */
  readonly onLeases?: ReadonlySet<string>;
  /** By method name: the answer to a long poll that a drain ends. Without one, the call fails. */
  readonly emptyAnswers?: Readonly<Record<string, unknown>>;
  /**
   * Bidirectional methods whose streams stay open when their leader changes. The requests that it may not have read are repeated. When the
   * client's node stops, the handler may get the last requests after `cancelled`.
   */
  readonly following?: Readonly<Record<string, OpeningOf>>;
  /** Methods that are answered locally even while the cluster is unavailable. */
  readonly open?: ReadonlySet<string>;
}

export interface RoutedMethod extends MethodDefinition {
  readonly handler: AnyHandler;
  readonly targetOf: TargetOf | undefined;
  readonly waits: boolean;
  readonly isRepeatable: boolean;
  readonly actsOnLeases: boolean;
  readonly emptyAnswer: unknown;
  readonly openingOf: OpeningOf | undefined;
}

export const ROUTED_LIMITS = {
  /** The sender of a stream is paused while the other node has more than this many bytes of its messages still to deliver. */
  windowBytes: 256 * 1024,
  /** Added to each message's size, so that empty messages fill the window too. */
  messageOverheadBytes: 64,
  /** Larger messages are split into chunks of this size, and smaller ones share a chunk. */
  chunkBytes: 256 * 1024,
  /** The pause before a stream is routed again, because the former leader may still be listed as the leader. */
  followPauseMs: 20,
} as const;
