import { describe, expect, it } from 'vitest';
import type { Broker } from '../../../core/broker-api.ts';
import type { OutgoingMessage } from '../../../core/message.ts';
import type { Entity } from '../entities/entity.ts';
import { SingleSends } from './single-sends.ts';

const [QUEUE, OTHER_QUEUE] = [{}, {}] as [Entity, Entity];

/** It refuses the message `full`, and the whole call with the message `down`. */
function setUp() {
  const calls: unknown[][] = [];
  const send = async (messages: readonly OutgoingMessage[]) => {
    calls.push(messages.map(({ id }) => id));
    if (messages.some(({ id }) => id === 'down')) throw new Error('down');
    return messages.map(({ id }, sequence) =>
      id === 'full' ? { ok: false, error: new Error(id) } : { ok: true, sequence },
    );
  };
  const broker = { send } as unknown as Broker;
  const singles = new SingleSends();
  const sendOne = (id: string, entity = QUEUE, bytes = 1): Promise<number | string> =>
    singles
      .send(broker, entity, { id, body: new Uint8Array(bytes) } as OutgoingMessage)
      .then(({ sequence }) => sequence, String);
  return { calls, sendOne };
}

describe('SingleSends', () => {
  it('joins consecutive sends to one queue, and answers each by itself', async () => {
    const { calls, sendOne } = setUp();
    const answers = await Promise.all([
      sendOne('a'),
      sendOne('full'),
      sendOne('b'),
      sendOne('down', OTHER_QUEUE),
      sendOne('c'),
    ]);
    expect(calls).toEqual([['a', 'full', 'b'], ['down'], ['c']]);
    expect(answers).toEqual([0, 'Error: full', 2, 'Error: down', 0]);
  });

  it('begins another call after 1,000 messages or 1 MiB', async () => {
    const { calls, sendOne } = setUp();
    await Promise.all([
      ...Array.from({ length: 1_001 }, () => sendOne('small')),
      sendOne('large', QUEUE, 2 ** 20),
    ]);
    expect(calls.map(({ length }) => length)).toEqual([1_000, 1, 1]);
  });
});
