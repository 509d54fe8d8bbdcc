// What the rows in the shape of production have in common, and what each protocol adds.
import type { SecureContext } from 'node:tls';
import { ACCESS_KEY, SECRET_KEY } from '../client/sigv4.ts';

/** Each queue or topic has one publisher and one consumer, each on a connection of its own. */
export const QUEUES = 500;
export const CLIENTS = 2 * QUEUES;
/** The user has rights only to names that begin with this prefix. */
export const PREFIX = 'bench-';
/** An MQTT right is a filter, whose wildcard must be a whole level. */
export const MQTT_ROOT = `${PREFIX}topics`;
/** How long a poll or a fetch waits. With less, idle consumers would load their server during the turns of the others. */
export const WAIT_SECONDS = 20;
/** The rate at which latency is measured: one message a second from each publisher, which every peer sustains. */
export const FIXED_RATE = 500;

/** The name and the password are also the access key and the secret of SQS. */
export const USER = { name: ACCESS_KEY, password: SECRET_KEY } as const;

export interface Endpoint {
  readonly port: number;
  /** Trusts the server's certificate. */
  readonly tls: SecureContext;
}

export interface Connection {
  close(): Promise<void> | void;
}

export interface Publisher extends Connection {
  /** Resolves when the server has confirmed the message. It is not called again before that. */
  publish(sequence: number): Promise<void>;
}

export interface Receiver {
  receive(sequence: number): void;
  /** Keeps the timed phase open until the returned function is called, for an acknowledgement that is a request of its own. */
  acknowledging(): () => void;
  fail(error: unknown): void;
}

/** A protocol's minimal clients. `publisher` and `consumer` resolve when the client is logged in and ready. */
export interface Protocol {
  /** Creates the durable queues or topics, once for each server. */
  create(endpoint: Endpoint, names: readonly string[]): Promise<void>;
  publisher(endpoint: Endpoint, name: string): Promise<Publisher>;
  consumer(endpoint: Endpoint, name: string, receiver: Receiver): Promise<Connection>;
}

/** A consumer that polls. Closing the connection fails its open poll, which ends the loop. */
export function repeatUntilClosed(
  connection: Connection,
  receiver: Receiver,
  poll: () => Promise<void>,
): Connection {
  const repeat = async (): Promise<never> => {
    for (;;) await poll();
  };
  repeat().catch((error: unknown) => receiver.fail(error));
  return connection;
}
