import { readSequence } from '../../../bench/client/body.js';
import { NativeConnection, type NativePoll } from '../../../bench/client/native.js';
import { queueMessage } from '../exercises/native.js';
import { NativePoller } from '../native-poller.js';
import type { Taken } from './history.js';
import { PORTS } from './machines.js';
import { grpcFailure, WrongAnswer, type Consumer, type Sender, type Wire } from './wire.js';

const CHANNEL = 'cluster.native';
const BATCH_MAX = 20;
const TAKE_MS = 1_000;

/** The native gRPC API: single sends, and a downstream that acknowledges each transaction. */
export const nativeWire: Wire = {
  name: 'native',
  // A requeued message may arrive after later ones, and nothing flags it as a redelivery.
  order: 'none',
  deduplicatesMs: 0,
  leaseMs: Number.POSITIVE_INFINITY,
  channel: CHANNEL,
  // The first message creates the queue.
  setUp: () => Promise.resolve(),
  sender: async (host) => {
    const connection = await NativeConnection.open(PORTS['native-grpc'], host);
    return {
      send: (sequence) => send(connection, CHANNEL, sequence),
      close: () => connection.close(),
    } satisfies Sender;
  },
  consumer: async (host) => new NativeConsumer(await NativeConnection.open(PORTS['native-grpc'], host)),
};

class NativeConsumer implements Consumer {
  readonly #connection: NativeConnection;
  readonly #poller: NativePoller;
  #poll: NativePoll | undefined;

  constructor(connection: NativeConnection) {
    this.#connection = connection;
    this.#poller = new NativePoller(connection);
  }

  async take(): Promise<readonly Taken[]> {
    try {
      this.#poll = await this.#poller.get(CHANNEL, BATCH_MAX, TAKE_MS);
    } catch (error) {
      throw nativeFailure(error);
    }
    return this.#poll.messages.map(({ id, body }) => ({ id, sequence: readSequence(body, 0) }));
  }

  async ack(taken: readonly Taken[]): Promise<readonly number[]> {
    try {
      if (this.#poll !== undefined) await this.#poller.ackAllConfirmed(this.#poll);
    } catch (error) {
      // A transaction ends when its partition's leader or the link to it fails. Its messages are then redelivered.
      throw String(error).includes('invalid ack sequence') ? error : nativeFailure(error);
    }
    return taken.map(({ sequence }) => sequence);
  }

  /** A confirmed acknowledgement is durable. */
  seal(): Promise<void> {
    return Promise.resolve();
  }

  close(): void {
    this.#connection.close();
  }
}

async function send(connection: NativeConnection, channel: string, sequence: number): Promise<void> {
  try {
    await connection.sendQueueMessage(queueMessage(channel, sequence));
  } catch (error) {
    throw nativeFailure(error);
  }
}

const TRANSIENT =
  /no longer the leader|does not lead|cannot reach|at the moment|leadership is moving|the other node|link to another node|waiting for another node|nearly full|cannot keep up|is overloaded|not responding|(NATS|JetStream) request failed|server is shutting down|after ending it|shutdown mode|closed|ended|ECONN|EHOST/i;

/** Errors on the native API's streams are texts in the responses. Those that match `TRANSIENT` are retryable. */
function nativeFailure(error: unknown): Error {
  const text = error instanceof Error ? error.message : String(error);
  if (/status \d+/.test(text)) return grpcFailure(error);
  return TRANSIENT.test(text) ? new Error(text) : new WrongAnswer(text);
}
