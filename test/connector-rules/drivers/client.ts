/* The suite's view of a client of the rig: one message at a time, with one attribute. */
import type { Consumer, Endpoint, Protocol } from '../../support/uniform-clients/client.ts';
import { mapValues } from '../../support/uniform-clients/parts.ts';

/** The longest that every protocol allows. */
export const LEASE_MS = 300_000;

export interface Target extends Pick<Endpoint, 'authority' | 'login'> {
  /** On 127.0.0.1. */
  readonly port: number;
}

export type Client = Awaited<ReturnType<typeof connect>>;
export type Received = NonNullable<Awaited<ReturnType<Client['receive']>>>;

async function connect(protocol: Protocol, { port, authority, login }: Target) {
  const client = await protocol.connect({ port: () => port, authority, login });
  const consumers = new Map<string, Consumer>();
  return {
    create: (name: string) => client.create(name, { leaseMs: LEASE_MS }),
    createForRed: (name: string) => client.create(name, { leaseMs: LEASE_MS, filter: { colour: 'red' } }),
    remove: (name: string) => client.remove(name),
    /** `body` has no white space. */
    send: (name: string, body: string, colour: string) =>
      client.send(name, [{ body, attributes: { colour } }]),
    /** Takes one message if one is ready. */
    async receive(name: string) {
      const consumer =
        consumers.get(name) ?? (await client.consume(name, { prefetch: 0, leaseMs: LEASE_MS }));
      consumers.set(name, consumer);
      const [delivery] = await consumer.take(1, 0);
      return (
        delivery && {
          body: delivery.body.toString(),
          // A log's headers may be bytes by definition, as Kafka's are.
          attributes: protocol.guarantees.isLog
            ? mapValues(delivery.attributes, String)
            : (delivery.attributes as Record<string, string>),
          metadata: delivery.metadata,
          ack: () => consumer.ack([delivery]),
          release: () => consumer.release([delivery]),
        }
      );
    },
    close: () => client.close(),
  };
}

/** The part of a driver that follows from its protocol. */
export function using(protocol: Protocol) {
  return {
    listener: protocol.listener,
    tlsListener: protocol.tlsListener,
    channelOf: protocol.channelOf,
    isLog: protocol.guarantees.isLog,
    connect: (target: Target) => connect(protocol, target),
  };
}
