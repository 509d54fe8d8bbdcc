import {
  DiscardPolicy,
  jetstream,
  JetStreamApiCodes,
  JetStreamApiError,
  jetstreamManager,
  RetentionPolicy,
  StorageType,
  type JetStreamClient,
  type JetStreamManager,
  type LastForMsgRequest,
  type NextMsgRequest,
  type SeqMsgRequest,
  type StreamInfo,
} from '@nats-io/jetstream';
import type { NatsConnection } from '@nats-io/transport-node';
import { realTime, type Clock } from '../../base/clock.ts';
import type { Log } from '../../base/log.ts';
import { BrokerError } from '../../core/errors.ts';
import { withCompression } from './compression.ts';
import { DamageWatch, type ProblemList } from './damage-watch.ts';
import { avoidingSilentReplicas, hedged, unlessOverdue, type HedgingParts } from './hedging.ts';
import { directGet, replicaProbes } from './nats-replicas.ts';
import {
  PublishError,
  type Expected,
  type FencedStream,
  type Placed,
  type Query,
  type StoredMessage,
} from './stream.ts';
import { StreamLeader } from './stream-leader.ts';

const REQUEST_TIMEOUT_MS = 2_000;
/** JetStream's error codes for a stream, an account or a server that is out of space. */
const FULL: ReadonlySet<number> = new Set([10077, 10002, 10047, 10023, 10028, 10122]);

/** JetStream's error code while its servers have no leader. */
const TEMPORARILY_UNAVAILABLE = 10008;
/**
 * Every server holds the file blocks that it writes or purges in memory. They have 4 MiB instead of 8 if a stream limits the messages of
 * a subject, and not its size. This limit is never reached.
 */
const SMALL_BLOCKS = { max_msgs_per_subject: Number.MAX_SAFE_INTEGER } as const;

export interface NatsStreamOptions {
  readonly nc: NatsConnection;
  readonly clock: Clock;
  /** A damaged replica is reported to these two. */
  readonly log?: Log;
  readonly problems?: ProblemList;
  readonly name: string;
  /** The subject that the stream captures. It may end in `>`. */
  readonly subject: string;
  readonly replicas: number;
  /** Reject with `not-found` instead of creating a missing stream. */
  readonly mustExist?: boolean;
  /** The stream's size limit. Without it, only the servers' storage limits the stream. */
  readonly bytesMax?: number | undefined;
  /** Whether large messages are stored compressed. */
  readonly compresses?: boolean;
}

/**
 * Opens a stream, and creates it if it is missing. Rejects with `precondition` if NATS refuses to create it, and with
 * `unavailable` if NATS does not answer.
 */
export async function openNatsStream(options: NatsStreamOptions): Promise<FencedStream> {
  const { nc, name, subject, replicas, bytesMax } = options;
  const jsm = await jetstreamManager(nc, { timeout: REQUEST_TIMEOUT_MS * 2, checkAPI: false });
  let info = await hedged(hedgingOf(options), () => infoOf(jsm, name));
  if (info === undefined) {
    if (options.mustExist === true) throw new BrokerError('not-found', `NATS has no stream ${name}`);
    try {
      info = await jsm.streams.add({
        name,
        subjects: [subject],
        retention: RetentionPolicy.Limits,
        storage: StorageType.File,
        num_replicas: replicas,
        allow_direct: true,
        discard: DiscardPolicy.New,
        ...SMALL_BLOCKS,
        ...(bytesMax === undefined ? {} : { max_bytes: bytesMax }),
      });
    } catch (refused) {
      if (!(refused instanceof JetStreamApiError) || refused.code === TEMPORARILY_UNAVAILABLE)
        throw requestFailed(refused);
      throw new BrokerError(
        'precondition',
        `Cannot create the NATS stream ${name} with ${replicas} replicas: ${refused.message}. Check NATS_REPLICAS, NATS_MAX_BYTES, NATS_PARTITIONS and the JetStream limits of the servers and the account`,
        {
          cause: refused,
        },
      );
    }
  }
  return withCompression(new NatsStream(options, jsm, info), options.compresses === true);
}

/** Whether a request failed because NATS has no such stream. */
export function isStreamMissing(error: unknown): boolean {
  for (let cause = error; cause instanceof Error; cause = cause.cause) {
    if (cause instanceof BrokerError && cause.kind === 'not-found') return true;
    if (cause instanceof JetStreamApiError && cause.code === JetStreamApiCodes.StreamNotFound) return true;
  }
  return false;
}

/** Lists all streams of the account. Rejects with `unavailable` if JetStream does not answer. */
export function natsStreamNames(nc: NatsConnection): Promise<readonly string[]> {
  const list = async (): Promise<readonly string[]> => {
    const jsm = await jetstreamManager(nc, { timeout: REQUEST_TIMEOUT_MS * 2 });
    const names: string[] = [];
    for await (const name of jsm.streams.names()) names.push(name);
    return names;
  };
  return orUnavailable(list());
}

async function infoOf(jsm: JetStreamManager, name: string): Promise<StreamInfo | undefined> {
  try {
    return await jsm.streams.info(name);
  } catch (error) {
    if (error instanceof JetStreamApiError && error.code === JetStreamApiCodes.StreamNotFound)
      return undefined;
    throw requestFailed(error);
  }
}

class NatsStream implements FencedStream {
  readonly payloadBytesMax: number;
  readonly mayDiffer: boolean;
  readonly get: FencedStream['get'];
  readonly #hedging: HedgingParts;
  readonly #damage: DamageWatch;
  readonly #leader: StreamLeader | undefined;
  readonly #jsm: JetStreamManager;
  readonly #js: JetStreamClient;
  readonly #nc: NatsConnection;
  readonly #name: string;

  constructor(options: NatsStreamOptions, jsm: JetStreamManager, { config }: StreamInfo) {
    const { nc } = options;
    this.#nc = nc;
    // A power failure or a damaged file can leave one replica with other messages (docs/adr/0024).
    this.mayDiffer = config.num_replicas > 1;
    this.#jsm = jsm;
    this.#js = jetstream(nc, { timeout: REQUEST_TIMEOUT_MS });
    this.#name = config.name;
    this.payloadBytesMax = nc.info?.max_payload ?? 1 << 20;
    this.#hedging = hedgingOf(options);
    const fromLeader: FencedStream['get'] = (seq) => this.#askLeader({ seq });
    this.get = avoidingSilentReplicas(this.#hedging, (seq) => this.#askAny({ seq }), fromLeader);
    const clock = realTime(options.clock);
    const probes = replicaProbes({ ...options, clock, info: () => this.#info() });
    this.#damage = new DamageWatch({ ...options, clock, probes });
    if (this.mayDiffer) this.#leader = new StreamLeader({ nc, clock, name: config.name });
  }

  publish(subject: string, payload: Uint8Array, expected: Expected): Promise<number> {
    const send = (): Promise<number> => this.#publish(subject, payload, expected);
    return this.#leader?.publish(send) ?? send();
  }

  async placeLeader(): Promise<Placed> {
    return this.#leader?.place() ?? 'settled';
  }

  async #publish(subject: string, payload: Uint8Array, expected: Expected): Promise<number> {
    const { lastSeq, lastSubjectSeq } = expected;
    try {
      const ack = await this.#js.publish(subject, payload, {
        retries: 0,
        timeout: REQUEST_TIMEOUT_MS,
        expect: {
          streamName: this.#name,
          ...(lastSeq === undefined ? {} : { lastSequence: lastSeq }),
          ...(lastSubjectSeq === undefined ? {} : { lastSubjectSequence: lastSubjectSeq }),
        },
      });
      return ack.seq;
    } catch (error) {
      const code = error instanceof JetStreamApiError ? error.code : 0;
      const failure =
        code === JetStreamApiCodes.StreamWrongLastSequence ? 'conflict' : FULL.has(code) ? 'full' : 'unknown';
      throw new PublishError(failure, error instanceof Error ? error.message : String(error), {
        cause: error,
      });
    }
  }

  sample(query: Query, timeoutMs: number): Promise<StoredMessage | undefined> {
    return unlessOverdue(this.#hedging, timeoutMs, this.#askAny(query));
  }

  reportMissing(seq: number): void {
    if (this.mayDiffer) this.#damage.report(seq);
  }

  /** Cheaper than asking the leader, whose answer is base64-encoded. */
  #askAny(query: Query): Promise<StoredMessage | undefined> {
    return orUnavailable(directGet({ nc: this.#nc, name: this.#name }, query));
  }

  /**
   * Asks the stream's leader. This is called when a replica did not have a message, and the leader is more likely to
   * have it.
   */
  async next(seq: number): Promise<StoredMessage | undefined> {
    return hedged(this.#hedging, () => this.#askLeader({ seq, next_by_subj: '>' }));
  }

  async last(subject: string): Promise<StoredMessage | undefined> {
    return hedged(this.#hedging, () => this.#askLeader({ last_by_subj: subject }));
  }

  async #askLeader(
    query: SeqMsgRequest | NextMsgRequest | LastForMsgRequest,
  ): Promise<StoredMessage | undefined> {
    // The client's type lacks `next_by_subj`, but the server accepts it.
    const found = await orUnavailable(this.#jsm.streams.getMessage(this.#name, query as LastForMsgRequest));
    return found === null ? undefined : { seq: found.seq, subject: found.subject, payload: found.data };
  }

  async lastSeq(): Promise<number> {
    return (await this.#info()).state.last_seq;
  }

  #info(options?: { subjects_filter: string }): Promise<StreamInfo> {
    return hedged(this.#hedging, () => orUnavailable(this.#jsm.streams.info(this.#name, options)));
  }

  async purge(subject: string, below?: number): Promise<void> {
    // The server treats 0 and 1 as "no bound" and would purge the whole subject.
    if (below !== undefined && below <= 1) return;
    const bound = below === undefined ? {} : { seq: below };
    await orUnavailable(this.#jsm.streams.purge(this.#name, { filter: subject, ...bound }));
  }

  async subjects(): Promise<readonly string[]> {
    const info = await this.#info({ subjects_filter: '>' });
    return Object.keys(info.state.subjects ?? {});
  }

  async freeBytes(): Promise<number | undefined> {
    const { config, state } = await orUnavailable(this.#jsm.streams.info(this.#name));
    return config.max_bytes > 0 ? Math.max(0, config.max_bytes - state.bytes) : undefined;
  }
}

function hedgingOf({ nc, clock }: Pick<NatsStreamOptions, 'nc' | 'clock'>): HedgingParts {
  return { clock: realTime(clock), ping: () => nc.flush() };
}

async function orUnavailable<T>(request: Promise<T>): Promise<T> {
  try {
    return await request;
  } catch (error) {
    throw requestFailed(error);
  }
}

function requestFailed(error: unknown): BrokerError {
  const why = error instanceof Error ? error.message : String(error);
  return new BrokerError('unavailable', `JetStream request failed: ${why}`, { cause: error });
}
