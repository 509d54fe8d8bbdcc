import { utf8 } from '../base/bytes.ts';
import type { Clock } from '../base/clock.ts';
import { tryParseObject } from '../base/json.ts';
import type { Log } from '../base/log.ts';
import { BrokerError } from '../core/errors.ts';
import type { Bus, BusStream, Coordinator, Member } from './contract.ts';
import { pause } from './held-calls.ts';
import { HolderChecks } from './holder-checks.ts';
import type { LeaseHolder } from '../core/reclaim-types.ts';

/** A client connection as seen by the node that accepted it. */
export interface ConnectionHead {
  /** The name of the listener that accepted it. */
  readonly listener: string;
  readonly remoteAddress: string;
  readonly remotePort: number;
  readonly localAddress: string;
  readonly localPort: number;
  /** Whether the client used TLS, which the accepting node terminates. */
  readonly secure: boolean;
  /** The name in the client's certificate, as verified by the accepting node. */
  readonly certificateName?: string | undefined;
  /** The name that the client dialled, if the accepting node's certificate covers it. */
  readonly serverName?: string | undefined;
}

/** Serves a connection and resolves when it closes. `leaving` fires when the accepting node is stopping. */
export type ConnectionServer = (
  head: ConnectionHead,
  stream: BusStream,
  leaving: AbortSignal,
  accepter: LeaseHolder,
) => Promise<void>;

export interface ConnectionsOptions {
  readonly coordinator: Coordinator;
  readonly bus: Bus;
  /** The name of the leadership whose holder serves all clients. */
  readonly leadershipName: string;
  readonly clock: Clock;
  readonly log: Log;
}

const SERVICE = 'connection';
const LEAVE_TIMEOUT_MS = 1_000;
const NOTHING = new Uint8Array(0);
/** The pause between attempts to reach the leader: during a typical hand-over, and after that. */
const RETRY_MS = 15;
const RETRY_MS_MAX = 50;
const QUICK_TRIES = 20;
/** How long the leader's identity is cached. */
const LEADER_CACHE_MS = 500;

/**
 * Forwards client connections from the node that accepted them to the leader. A stream's first chunk is the
 * `ConnectionHead` as JSON, and the rest are the client's bytes.
 */
export class ForwardedConnections {
  readonly #options: ConnectionsOptions;
  #leader: { readonly member: Promise<Member | undefined>; readonly until: number } | undefined;

  constructor(options: ConnectionsOptions) {
    this.#options = options;
  }

  /** Starts serving connections that other nodes forward. Returns a function that stops it. */
  serve(server: ConnectionServer): () => void {
    const accepters = new Map<AbortController, string>();
    const holders = new HolderChecks(this.#options.bus);
    return this.#options.bus.serve(SERVICE, {
      request: (from) => {
        for (const [leaving, accepter] of accepters) if (accepter === from.id) leaving.abort();
        return Promise.resolve(NOTHING);
      },
      stream: async (from, stream) => {
        const first = await stream.read();
        const head = first === undefined ? undefined : decodeHead(first);
        if (head === undefined)
          throw new BrokerError('invalid-argument', 'A forwarded connection has no valid header');
        this.#options.log.debug('Accepted a forwarded connection', {
          from: from.id,
          listener: head.listener,
        });
        const leaving = new AbortController();
        accepters.set(leaving, from.id);
        await server(head, stream, leaving.signal, holders.of(from.id)).finally(() =>
          accepters.delete(leaving),
        );
      },
    });
  }

  /** Asks the leader to close this node's connections in their protocols. Returns false if there is no leader, and rejects if it does not answer. */
  async leave(): Promise<boolean> {
    const leader = await this.#findLeader();
    if (leader === undefined) return false;
    try {
      await this.#options.bus.request(leader, SERVICE, NOTHING, LEAVE_TIMEOUT_MS);
    } catch (error) {
      // A leader that is stopping has ended this service, and closes all its connections without being asked.
      if (BrokerError.from(error).errorCode !== 'missing-service') throw error;
    }
    return true;
  }

  /**
   * Opens a stream to the leader, or returns `here` if this node leads. Retries while there is no leader or
   * it does not answer, and rejects with `unavailable` at the first failure after `waitMs`.
   */
  async open(head: ConnectionHead, waitMs: number): Promise<BusStream | 'here'> {
    const { coordinator, bus, clock, log } = this.#options;
    const until = clock.now() + waitMs;
    for (let tries = 1; ; tries++) {
      try {
        const leader = await this.#findLeader();
        if (leader?.id === coordinator.self.id) return 'here';
        if (leader === undefined)
          throw new BrokerError('unavailable', 'The cluster has no leader at the moment');
        const stream = await bus.open(leader, SERVICE);
        await stream.write(encodeHead(head));
        return stream;
      } catch (error) {
        this.#leader = undefined;
        if (clock.now() >= until) throw BrokerError.from(error);
        log.debug('Cannot reach the leader; retrying', { error: String(error) });
      }
      await pause(clock, tries <= QUICK_TRIES ? RETRY_MS : RETRY_MS_MAX);
    }
  }

  #findLeader(): Promise<Member | undefined> {
    const { coordinator, leadershipName, clock } = this.#options;
    const now = clock.now();
    if (this.#leader === undefined || now >= this.#leader.until)
      this.#leader = { member: coordinator.leaderOf(leadershipName), until: now + LEADER_CACHE_MS };
    return this.#leader.member;
  }
}

function encodeHead(head: ConnectionHead): Uint8Array {
  return Buffer.from(JSON.stringify(head));
}

/** Returns undefined if the bytes are not a valid `ConnectionHead`. */
export function decodeHead(bytes: Uint8Array): ConnectionHead | undefined {
  const value = tryParseObject(utf8(bytes, 0, bytes.length));
  if (value === undefined) return undefined;
  const head = value as Partial<ConnectionHead>;
  const isHead =
    typeof head.listener === 'string' &&
    typeof head.remoteAddress === 'string' &&
    typeof head.remotePort === 'number' &&
    typeof head.localAddress === 'string' &&
    typeof head.localPort === 'number' &&
    typeof head.secure === 'boolean' &&
    ['string', 'undefined'].includes(typeof head.certificateName) &&
    ['string', 'undefined'].includes(typeof head.serverName);
  return isHead ? (head as ConnectionHead) : undefined;
}
