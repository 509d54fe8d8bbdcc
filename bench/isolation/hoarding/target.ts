import type {
  Client,
  Protocol as RigProtocol,
  TransactionalClient,
} from '../../../test/support/uniform-clients/client.ts';
import type { Protocol, Scene } from '../case.ts';
import { open } from '../clients.ts';

/** Large, and within the limits of every protocol. */
export const TEXT = 'x'.repeat(200 * 1024);
export const BODY = Buffer.from(TEXT);

/** Sends one message, and resolves when the broker has taken it. */
export type Send = () => Promise<unknown>;

/** How one protocol's clients make the broker hold memory. Each function gets the name of the case's queue or topic. */
export interface Target {
  readonly protocol: Protocol;
  readonly variant?: string;
  readonly listener: string;
  /** Each consumer gets every message, and only those that are sent after it has subscribed. */
  readonly isLive?: true;
  /** Creates the resource, and defers its deletion. */
  readonly create?: (scene: Scene, name: string) => unknown;
  readonly openSender: (scene: Scene, name: string) => Send | Promise<Send>;
  /** Connects and asks for as many messages as it can. It settles none. */
  readonly consume?: (scene: Scene, name: string) => Promise<unknown>;
  /** Like `openSender`, in a transaction that never ends. */
  readonly openTransaction?: (scene: Scene, name: string) => Promise<Send>;
}

export const ignore = (): void => undefined;

/** Connects a client that is cut after the case, because the broker may have stopped reading from it. */
async function openHoarder<C extends Client>(scene: Scene, protocol: RigProtocol<C>): Promise<C> {
  // Kafka's metadata would lead a client past the relay.
  const endpoint = { port: scene.port, isPinned: true };
  const client = await protocol.connect(endpoint);
  scene.defer(() => client.cut());
  return client;
}

export function creates<C extends Client>(protocol: RigProtocol<C>, options?: Parameters<C['create']>[1]) {
  return async (scene: Scene, name: string): Promise<void> => {
    const client = await open(scene, protocol);
    await client.create(name, options);
    scene.defer(() => client.remove(name));
  };
}

export function sends(protocol: RigProtocol) {
  return async (scene: Scene, name: string): Promise<Send> => {
    const client = await openHoarder(scene, protocol);
    return () => client.send(name, [{ body: BODY }]);
  };
}

export function sendsInTransaction(protocol: RigProtocol<TransactionalClient>) {
  return async (scene: Scene, name: string): Promise<Send> => {
    const transaction = await (await openHoarder(scene, protocol)).begin();
    return () => transaction.send(name, [{ body: BODY }]);
  };
}
