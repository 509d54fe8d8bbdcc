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
  type StreamInfo,
} from '@nats-io/jetstream';
import type { NatsConnection } from '@nats-io/transport-node';
import type { Clock } from '../../base/clock.js';
import { BrokerError } from '../../core/errors.js';
import { withWorkarounds, type ServerStream } from './compat/index.js';
import { withCompression } from './compression.js';
import { PublishError, type Expected, type FencedStream, type StoredMessage } from './stream.js';

const REQUEST_TIMEOUT_MS = 2_000;
/** JetStream's codes for: no space in the stream, in the account, on the server. */
const FULL: ReadonlySet<number> = new Set([10077, 10002, 10047, 10023, 10028, 10122]);

/** JetStream's codes for: no such sequence, and a deletion that failed, which is what a replicated stream says to that. */
const NOT_DELETED: ReadonlySet<number> = new Set([10043, 10057]);
/** JetStream's code while its servers have no leader. */
const TEMPORARILY_UNAVAILABLE = 10008;
const HEDGE_MS = 300;

export interface NatsStreamOptions {
  readonly nc: NatsConnection;
  readonly clock: Clock;
  readonly name: string;
  /** What the stream takes, may end in `>`. */
  readonly subject: string;
  readonly replicas: number;
  /** Bytes the stream may hold; undefined = whatever the servers have. */
  readonly bytesMax?: number | undefined;
  /** Reads the free storage of the account, where that is limited. */
  readonly accountFreeBytes?: (() => Promise<number | undefined>) | undefined;
  /** Large messages are stored compressed. */
  readonly compresses?: boolean;
}

/** Opens a stream, making it when there is none. Rejects with `precondition` when NATS refuses that, and with `unavailable` when it does not answer. */
export async function openNatsStream(options: NatsStreamOptions): Promise<FencedStream> {
  const { nc, name, subject, replicas, bytesMax } = options;
  const jsm = await jetstreamManager(nc, { timeout: REQUEST_TIMEOUT_MS * 2, checkAPI: false });
  let info = await infoOf(jsm, name);
  if (info === undefined) {
    try {
      info = await jsm.streams.add({
        name,
        subjects: [subject],
        retention: RetentionPolicy.Limits,
        storage: StorageType.File,
        num_replicas: replicas,
        allow_direct: true,
        discard: DiscardPolicy.New,
        ...(bytesMax === undefined ? {} : { max_bytes: bytesMax }),
      });
    } catch (refused) {
      if (!(refused instanceof JetStreamApiError) || refused.code === TEMPORARILY_UNAVAILABLE)
        throw failed(refused);
      throw new BrokerError(
        'precondition',
        `Cannot create the NATS stream ${name} with ${replicas} replicas: ${refused.message}. Check NATS_REPLICAS, NATS_MAX_BYTES, NATS_PARTITIONS and the JetStream limits of the servers and the account`,
        {
          cause: refused,
        },
      );
    }
  }
  const stream = withWorkarounds(new NatsStream(options, jsm, info), options.clock);
  return withCompression(stream, options.compresses === true);
}

/** Whether there is a stream of that name. Rejects with `unavailable` when JetStream does not say. */
export async function natsStreamExists(nc: NatsConnection, name: string): Promise<boolean> {
  const jsm = await answered(jetstreamManager(nc, { timeout: REQUEST_TIMEOUT_MS * 2 }));
  return (await infoOf(jsm, name)) !== undefined;
}

/** All streams of the account. Rejects with `unavailable` when JetStream does not say. */
export function natsStreamNames(nc: NatsConnection): Promise<readonly string[]> {
  const list = async (): Promise<readonly string[]> => {
    const jsm = await jetstreamManager(nc, { timeout: REQUEST_TIMEOUT_MS * 2 });
    const names: string[] = [];
    for await (const name of jsm.streams.names()) names.push(name);
    return names;
  };
  return answered(list());
}

async function infoOf(jsm: JetStreamManager, name: string): Promise<StreamInfo | undefined> {
  try {
    return await jsm.streams.info(name);
  } catch (error) {
    if (error instanceof JetStreamApiError && error.code === JetStreamApiCodes.StreamNotFound)
      return undefined;
    throw failed(error);
  }
}

class NatsStream implements ServerStream {
  readonly payloadBytesMax: number;
  readonly mayDiffer: boolean;
  readonly isReplicated: boolean;
  readonly isBounded: boolean;
  readonly #jsm: JetStreamManager;
  readonly #js: JetStreamClient;
  readonly #nc: NatsConnection;
  readonly #name: string;
  readonly #accountFreeBytes: NatsStreamOptions['accountFreeBytes'];

  constructor({ nc, accountFreeBytes }: NatsStreamOptions, jsm: JetStreamManager, { config }: StreamInfo) {
    this.#nc = nc;
    this.isBounded = config.max_bytes > 0;
    this.isReplicated = config.num_replicas > 1;
    // In every NATS version, a power failure or a damaged file can leave one replica with other messages (docs/adr/0024).
    this.mayDiffer = this.isReplicated;
    this.#accountFreeBytes = accountFreeBytes;
    this.#jsm = jsm;
    this.#js = jetstream(nc, { timeout: REQUEST_TIMEOUT_MS });
    this.#name = config.name;
    this.payloadBytesMax = nc.info?.max_payload ?? 1 << 20;
  }

  get serverVersion(): string | undefined {
    return this.#nc.info?.version;
  }

  async publish(subject: string, payload: Uint8Array, expected: Expected): Promise<number> {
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
      const fault =
        code === JetStreamApiCodes.StreamWrongLastSequence ? 'conflict' : FULL.has(code) ? 'full' : 'unknown';
      throw new PublishError(fault, error instanceof Error ? error.message : String(error), { cause: error });
    }
  }

  /** Any replica answers, without base64. */
  async get(seq: number): Promise<StoredMessage | undefined> {
    const found = await answered(this.#jsm.direct.getMessage(this.#name, { seq }));
    return found === null ? undefined : { seq: found.seq, subject: found.subject, payload: found.data };
  }

  /** Asked when a replica did not know: whoever leads is likelier to. */
  async next(seq: number): Promise<StoredMessage | undefined> {
    return this.find('>', seq);
  }

  async last(subject: string): Promise<StoredMessage | undefined> {
    return hedged(() => this.#askLeader({ last_by_subj: subject }));
  }

  async #askLeader(query: NextMsgRequest | LastForMsgRequest): Promise<StoredMessage | undefined> {
    // The client's type knows a part of what this request may ask; the server takes both.
    const found = await answered(this.#jsm.streams.getMessage(this.#name, query as LastForMsgRequest));
    return found === null ? undefined : { seq: found.seq, subject: found.subject, payload: found.data };
  }

  async lastSeq(): Promise<number> {
    return (await hedged(() => answered(this.#jsm.streams.info(this.#name)))).state.last_seq;
  }

  async purge(subject: string, below?: number): Promise<void> {
    // The server takes 0 and 1 for no bound at all.
    if (below !== undefined && below <= 1) return;
    const bound = below === undefined ? {} : { seq: below };
    await answered(this.#jsm.streams.purge(this.#name, { filter: subject, ...bound }));
  }

  find(subject: string, seq: number): Promise<StoredMessage | undefined> {
    return this.#askLeader({ seq, next_by_subj: subject });
  }

  async remove(seq: number): Promise<void> {
    try {
      await this.#jsm.streams.deleteMessage(this.#name, seq, false);
    } catch (error) {
      if (!(error instanceof JetStreamApiError && NOT_DELETED.has(error.code))) throw failed(error);
    }
  }

  async subjects(): Promise<readonly string[]> {
    const info = await answered(this.#jsm.streams.info(this.#name, { subjects_filter: '>' }));
    return Object.keys(info.state.subjects ?? {});
  }

  async freeBytes(): Promise<number | undefined> {
    const { config, state } = await answered(this.#jsm.streams.info(this.#name));
    const inStream = config.max_bytes > 0 ? Math.max(0, config.max_bytes - state.bytes) : undefined;
    const inAccount = await answered(Promise.resolve(this.#accountFreeBytes?.()));
    return inAccount === undefined ? inStream : Math.min(inAccount, inStream ?? Infinity);
  }
}

/**
 * Asks a small question again while there is no answer; ends as the first that is answered, or as the first when that fails. What a
 * stream is asked while it elects its leader is dropped, and its timeout would be waited out though there is one by then.
 */
function hedged<T>(ask: () => Promise<T>): Promise<T> {
  let timer: NodeJS.Timeout | undefined;
  return new Promise<T>((resolve, reject) => {
    ask().then(resolve, reject);
    timer = setInterval(() => void ask().then(resolve, () => undefined), HEDGE_MS).unref();
  }).finally(() => clearInterval(timer));
}

async function answered<T>(question: Promise<T>): Promise<T> {
  try {
    return await question;
  } catch (error) {
    throw failed(error);
  }
}

function failed(error: unknown): BrokerError {
  const why = error instanceof Error ? error.message : String(error);
  return new BrokerError('unavailable', `JetStream request failed: ${why}`, { cause: error });
}
