import type { Socket } from 'node:net';
import type { Clock } from '../../../base/clock.ts';
import type { Log } from '../../../base/log.ts';
import type { ForwardedConnections } from '../../../cluster/connections.ts';
import type { FollowerPhase } from '../../../cluster/partitions/controller-election.ts';
import type { IoThreads } from '../../../transport/net/threads/io-threads.ts';
import type { TlsSource } from '../../../transport/net/tls-gate.ts';
import type { ClusterSource } from '../../../ops/cluster-status.ts';
import type { CertificateExpiry } from '../../../ops/security/certificate-expiry.ts';
import type { Config } from '../../settings.ts';

export const STANDBY_LIMITS = {
  /** Open connections of one listener; the leader's connectors have their own limits. */
  connectionsMax: 50_000,
  /** How long a client waits for a leader before it gets a retryable error. */
  holdMs: 3_000,
} as const;

/** Passes a connection to whatever serves the listener of that name. */
export type Admit = (listener: string, socket: Socket) => void;

export interface StandbyOptions {
  readonly config: Config;
  readonly tls: TlsSource | undefined;
  readonly threads?: IoThreads | undefined;
  readonly connections: ForwardedConnections;
  /** Resolves when this node has become the leader and its own connectors are running. */
  readonly ownConnectors: Promise<Admit>;
  /** Forward only the connectors that run on the controller. Default: all connectors and the API. */
  readonly onlyControllerPorts?: boolean;
  readonly status: ClusterSource;
  /** Whether the controller partition has a leader now. */
  readonly hasLeader: () => Promise<boolean>;
  readonly phase: () => FollowerPhase;
  readonly certificates?: CertificateExpiry | undefined;
  readonly version: string;
  readonly clock: Clock;
  readonly log: Log;
}
