import { expect } from 'vitest';
import { encodeMessage } from '../../../src/transport/amqp10/message/build.ts';
import { of, type Value } from '../../../src/transport/amqp10/types/value.ts';
import type { Namespace } from './namespace.ts';
import { resultOf, text, WirePeer } from './wire-peer.ts';

export const SESSION_FILTER = 'com.microsoft:session-filter';
export const LOCK_LOST = 'com.microsoft:message-lock-lost';
export const LIMIT = 'amqp:resource-limit-exceeded';

export const BATCH = { format: 0x8001_3700 };
export const batchOf = (data: Buffer[]): Buffer => encodeMessage({ body: { kind: 'data', data } });
export const inSession = (groupId: string, body = groupId): Buffer => text(body, { properties: { groupId } });
export const session = (id: Value) => ({ filter: { [SESSION_FILTER]: id } });
export const numbers = (...values: Value[]) => ({ 'sequence-numbers': of.array('long', values) });
export const completion = (lockToken: Value) => ({
  'lock-tokens': of.array('uuid', [lockToken]),
  'disposition-status': of.string('completed'),
});

/** A new queue with these messages, and a peer that has a sender to it. */
export async function queueWith(
  namespace: Namespace,
  definition: object | undefined,
  messages: readonly Buffer[],
) {
  const name = await namespace.create('queue', definition);
  const peer = await WirePeer.connect(namespace.port);
  const sender = await peer.sender(name);
  for (const message of messages) expect(resultOf(await peer.send(sender, message))).toBe('accepted');
  return { name, peer, sender };
}
