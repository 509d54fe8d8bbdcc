// What the misbehaving clients share.
import type { Client, Protocol } from '../../test/support/uniform-clients/client.ts';
import { RawStomp } from '../../test/support/protocol-helpers/raw-stomp.ts';
import type { Scene } from './case.ts';

export function times<T>(count: number, make: (index: number) => T): T[] {
  return Array.from({ length: count }, (_, index) => make(index));
}

/** Calls `action` for each index below `count`, with so many calls under way at once. */
export async function inParallel(
  count: number,
  width: number,
  action: (index: number) => Promise<unknown>,
): Promise<void> {
  let next = 0;
  await Promise.all(
    times(width, async () => {
      while (next < count) await action(next++);
    }),
  );
}

/** Connects a client that is closed after the case. */
export async function open<C extends Client>(scene: Scene, protocol: Protocol<C>): Promise<C> {
  const client = await protocol.connect(scene);
  scene.defer(() => client.close());
  return client;
}

export async function openStomp({ port }: Scene): Promise<RawStomp> {
  const client = await RawStomp.open(port('stomp'));
  await callStomp(client, 'CONNECT', ['accept-version:1.2', 'login:guest', 'passcode:guest']);
  return client;
}

export async function callStomp(
  client: RawStomp,
  command: string,
  headers: readonly string[],
): Promise<void> {
  const answer = await client.call(command, headers);
  if (answer.command !== (command === 'CONNECT' ? 'CONNECTED' : 'RECEIPT'))
    throw new Error(`${command} was answered with ${answer.command}: ${answer.body.toString()}`);
}

/** Throws if a part of a Kafka response has an error. */
export function requireKafkaSuccess(parts: readonly { readonly errorCode: number }[]): void {
  const failed = parts.find(({ errorCode }) => errorCode !== 0);
  if (failed !== undefined) throw new Error(`Kafka answered with the error code ${failed.errorCode}`);
}
