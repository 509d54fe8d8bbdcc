import { SqsError } from '../../../bench/client/sqs.js';
import type { Order, Taken } from './history.js';

/** An error after which the protocol's clients would not retry. */
export class WrongAnswer extends Error {
  override readonly name = 'WrongAnswer';
}

/** One connection that sends. */
export interface Sender {
  /** Resolves when the broker has confirmed it. */
  send(sequence: number, group: number): Promise<void>;
  close(): void;
}

/** One connection that consumes. */
export interface Consumer {
  /** Returns the next messages, or none after a second without any. */
  take(): Promise<readonly Taken[]>;
  /**
   * Acknowledges messages from `take`. Resolves with the numbers of those that the broker removed, as far as the
   * protocol reports that.
   */
  ack(taken: readonly Taken[]): Promise<readonly number[]>;
  /** Resolves when what was acknowledged before is durable. */
  seal(): Promise<void>;
  /**
   * The messages that were pushed but not returned by `take`. Present only if any node accepts their acknowledgement.
   */
  untaken?(): readonly Taken[];
  close(): void;
}

/** The operations of one protocol that the exercise needs. */
export interface Wire {
  readonly name: string;
  readonly order: Order;
  /** For this long, the broker deduplicates a retried send. 0 means never. */
  readonly deduplicatesMs: number;
  /** After this long, a received message may be delivered again. */
  readonly leaseMs: number;
  /** The queue's channel name. */
  readonly channel: string;
  setUp(host: string): Promise<void>;
  sender(host: string): Promise<Sender>;
  consumer(host: string): Promise<Consumer>;
}

/** Rejects after `ms`, so that the connection is abandoned as an application would abandon it. */
export function withTimeout<T>(work: Promise<T>, ms: number): Promise<T> {
  let timer: NodeJS.Timeout | undefined;
  const late = new Promise<never>((_, reject) => {
    timer = setTimeout(() => reject(new Error(`no answer within ${ms} ms`)), ms);
  });
  return Promise.race([work, late]).finally(() => clearTimeout(timer));
}

/** Messages that were pushed and not taken yet. */
export class Pushed<T> {
  #items: T[] = [];
  #failure: Error | undefined;
  #wake = (): void => undefined;

  add(items: readonly T[]): void {
    this.#items.push(...items);
    this.#wake();
  }

  fail(reason: Error): void {
    this.#failure ??= reason;
    this.#wake();
  }

  /** Returns the remaining messages, even after a failure. */
  rest(): readonly T[] {
    return this.#items.splice(0);
  }

  /** Returns up to `max` messages, waiting up to `ms` for the first. */
  async take(max: number, ms: number): Promise<readonly T[]> {
    if (this.#items.length === 0 && this.#failure === undefined) {
      await new Promise<void>((resolve) => {
        const timer = setTimeout(resolve, ms);
        this.#wake = () => {
          clearTimeout(timer);
          resolve();
        };
      });
    }
    if (this.#failure !== undefined) throw this.#failure;
    return this.#items.splice(0, max);
  }
}

const GRPC_RETRYABLE = /status (8|14)\b/;

/** Classifies a failed gRPC call as retryable or as a `WrongAnswer`. */
export function grpcFailure(error: unknown): Error {
  const text = error instanceof Error ? error.message : String(error);
  return !/status \d+/.test(text) || GRPC_RETRYABLE.test(text) ? new Error(text) : new WrongAnswer(text);
}

/** Turns an SQS or SNS error that is not retryable into a `WrongAnswer`. */
export async function retryable<T>(call: Promise<T>): Promise<T> {
  try {
    return await call;
  } catch (error) {
    if (error instanceof SqsError && error.status !== 503) throw new WrongAnswer(error.message);
    throw error;
  }
}
