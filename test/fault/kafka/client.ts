import { setTimeout } from 'node:timers/promises';
import type { ApiName, Requests, Responses } from '../../../src/connectors/kafka/wire/codec.js';
import { ErrorCode } from '../../../src/connectors/kafka/wire/errors.js';
import type { Complete, Sparse } from '../../../src/connectors/kafka/wire/schema.js';
import { KafkaWireClient } from '../../support/clients/kafka-wire.js';

export const TOPIC = 'ledger';
export const PARTITIONS = [0, 1, 2, 3];

/** A request without an answer by then is sent again, as it must be when its node is frozen. */
const REQUEST_MS_MAX = 5_000;
const BACKOFF_MS = 30;

/** The errors after which Kafka's clients repeat a request. */
const RETRIABLE: ReadonlySet<number> = new Set([
  ErrorCode.LEADER_NOT_AVAILABLE,
  ErrorCode.NOT_LEADER_OR_FOLLOWER,
  ErrorCode.KAFKA_STORAGE_ERROR,
  ErrorCode.COORDINATOR_LOAD_IN_PROGRESS,
  ErrorCode.COORDINATOR_NOT_AVAILABLE,
  ErrorCode.NOT_COORDINATOR,
  ErrorCode.CONCURRENT_TRANSACTIONS,
  ErrorCode.UNSTABLE_OFFSET_COMMIT,
]);

/** An error code in a response. */
export class Refusal extends Error {
  readonly code: number;

  constructor(request: string, code: number) {
    super(`${request} failed with ${Object.entries(ErrorCode).find(([, one]) => one === code)?.[0] ?? code}`);
    this.code = code;
  }
}

class Unanswered extends Error {}

/** The first error code anywhere in a response, or 0. */
function errorIn(value: unknown): number {
  if (typeof value !== 'object' || value === null || value instanceof Uint8Array) return 0;
  const codes = Object.entries(value).map(([key, one]) =>
    /errorCode$/i.test(key) ? Number(one) : errorIn(one),
  );
  return codes.find((code) => code !== 0) ?? 0;
}

/** Sends a request in the tick of the call. Rejects with a Refusal if the response has any error code. */
export type Send = <Name extends ApiName>(
  name: Name,
  version: number,
  body: Sparse<Requests[Name]>,
) => Promise<Complete<Responses[Name]>>;

export interface Network {
  /** The Kafka ports that a client may start with. */
  seeds(): readonly number[];
  /** Chooses one of the brokers. Undefined: the client follows Metadata. */
  readonly choose?: ((ports: readonly number[]) => number) | undefined;
  /** Fires when the run is over or has failed. */
  readonly signal: AbortSignal;
}

/** A Kafka client that follows Metadata and repeats requests for as long as the run lasts. It makes one attempt at a time. */
export class Client {
  /** Attempts that failed. */
  retries = 0;
  readonly #network: Network;
  readonly #wires = new Map<number, KafkaWireClient>();
  #routes: { readonly coordinator: number; readonly leaders: readonly number[] } | undefined;

  constructor(network: Network) {
    this.#network = network;
  }

  /** Runs `attempt` against a partition's leader or the coordinator, until it neither loses its connection nor meets a retriable error. */
  async at<T>(target: number | 'coordinator', attempt: (send: Send) => Promise<T>): Promise<T> {
    for (;;) {
      this.#network.signal.throwIfAborted();
      try {
        const { coordinator, leaders } = (this.#routes ??= await this.#askForRoutes());
        return await attempt(await this.#senderTo(target === 'coordinator' ? coordinator : leaders[target]!));
      } catch (error) {
        if (!(error instanceof Unanswered || (error instanceof Refusal && RETRIABLE.has(error.code))))
          throw error;
      }
      this.retries++;
      this.close();
      await setTimeout(BACKOFF_MS);
    }
  }

  close(): void {
    for (const wire of this.#wires.values()) wire.socket.destroy();
    this.#wires.clear();
    this.#routes = undefined;
  }

  async #askForRoutes(): Promise<{ coordinator: number; leaders: number[] }> {
    const seeds = this.#network.seeds();
    const send = await this.#senderTo(seeds[this.retries % seeds.length]!);
    const { brokers, controllerId, topics } = await send('Metadata', 12, { topics: [{ name: TOPIC }] });
    const portOf = (id: number): number =>
      this.#network.choose?.(brokers.map(({ port }) => port)) ??
      brokers.find(({ nodeId }) => nodeId === id)!.port;
    return {
      coordinator: portOf(controllerId),
      leaders: topics[0]!.partitions.map(({ leaderId }) => portOf(leaderId)),
    };
  }

  async #senderTo(port: number): Promise<Send> {
    const wire = this.#wires.get(port) ?? (await KafkaWireClient.connect(port).catch(unanswered));
    this.#wires.set(port, wire);
    return async (name, version, body) => {
      const timer = globalThis.setTimeout(() => wire.socket.destroy(), REQUEST_MS_MAX);
      const response = await wire
        .call(name, version, body)
        .catch((error: unknown) =>
          wire.socket.destroyed ? unanswered(error) : Promise.reject(error as Error),
        )
        .finally(() => clearTimeout(timer));
      const code = errorIn(response);
      if (code !== 0) throw new Refusal(name, code);
      return response;
    };
  }
}

function unanswered(cause: unknown): never {
  throw new Unanswered('The connection failed', { cause });
}
