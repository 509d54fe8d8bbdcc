// What the rows in the shape of production have in common, and what each protocol adds.
import type { SecureContext } from 'node:tls';
import { ACCESS_KEY, SECRET_KEY } from '../client/sigv4.js';

/** Each queue or topic has one publisher and one consumer, each on a connection of its own. */
export const QUEUES = 500;
export const CLIENTS = 2 * QUEUES;
/** The user has rights only to names that begin with this prefix. */
export const PREFIX = 'bench-';
/** The rate at which latency is measured: one message a second from each publisher, which every peer sustains. */
export const FIXED_RATE = QUEUES;

/** The name and the password are also the access key and the secret of SQS. */
export const USER = { name: ACCESS_KEY, password: SECRET_KEY } as const;

export interface Endpoint {
  readonly port: number;
  /** Trusts the server's certificate. */
  readonly tls: SecureContext;
}

export interface Connection {
  close(): Promise<void>;
}

export interface Publisher extends Connection {
  /** Resolves when the server has confirmed the message. It is not called again before that. */
  publish(sequence: number): Promise<void>;
}

export interface Receiver {
  receive(sequence: number): void;
  fail(error: unknown): void;
}

/** A protocol's minimal clients. `publisher` and `consumer` resolve when the client is logged in and ready. */
export interface Protocol {
  /** Creates the durable queues or topics, once for each server. */
  create(endpoint: Endpoint, names: readonly string[]): Promise<void>;
  publisher(endpoint: Endpoint, name: string): Promise<Publisher>;
  consumer(endpoint: Endpoint, name: string, receiver: Receiver): Promise<Connection>;
}
