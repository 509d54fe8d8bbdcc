import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { ManualClock } from '../../base/clock.ts';
import { ANSWER_HOLD_MS } from './held-answers.ts';
import { PublishLedger } from './publish-ledger.ts';
import { RETRY_LIMITS } from './retried-publishes.ts';

/** A relay that holds these messages, and is slow enough to get each refusal before it goes on. `fates` has what became of those that it has acknowledged. */
function relayWith(...names: string[]) {
  const clock = new ManualClock();
  const ledger = new PublishLedger(() => false);
  const held = new Map(names.map((name) => [name, 0]));
  ledger.watch({ clock, unsettled: () => [...held.values()] });
  const fates: Record<string, string> = {};
  function write(content: string, outcome: 'stored' | 'refused'): void {
    const copy = ledger.record(true);
    copy.identify(content, (text) => [text]);
    if (outcome === 'stored') copy.accept(outcome);
    else
      copy.whenAnswerable('storage-quota', () => copy.refuse({ cause: 'storage-quota', isAnswered: true }));
  }
  async function stall(): Promise<void> {
    for (let check = 0; check < 2; check++) {
      clock.advance(ANSWER_HOLD_MS);
      await nextTurn();
    }
  }
  async function publish(content: string, outcome: 'stored' | 'refused'): Promise<void> {
    write(content, outcome);
    if (outcome === 'refused') await stall();
  }
  async function ack(...acked: string[]): Promise<void> {
    for (const name of acked) {
      const publishesBefore = held.get(name)!;
      held.delete(name);
      if (ledger.tryRemoval('ack', publishesBefore)) fates[name] = 'removed';
      else
        ledger.checkRemoval(
          'ack',
          publishesBefore,
          (mustKeep) => (fates[name] = mustKeep ? 'kept' : 'removed'),
        );
    }
    await nextTurn();
  }
  return { clock, ledger, held, fates, write, stall, publish, ack };
}

it('removes the messages of a relay that repeats each refused copy until it is stored', async () => {
  const { fates, publish, ack } = relayWith('a', 'b');
  for (const name of ['a', 'b']) {
    for (const outcome of ['refused', 'refused', 'stored'] as const) await publish(name, outcome);
    await ack(name);
  }
  expect(fates).toEqual({ a: 'removed', b: 'removed' });
});

it("lets an acknowledgement wait for the retry of another message's copy, if the client has shown that it retries", async () => {
  const { fates, publish, ack } = relayWith('a', 'b', 'c');
  await publish('a', 'refused');
  await nextTurn();
  await publish('a', 'stored');
  await ack('a');
  await publish('b', 'stored');
  await publish('c', 'refused');
  await ack('b');
  expect(fates).toEqual({ a: 'removed' });
  await publish('c', 'stored');
  await ack('c');
  expect(fates).toEqual({ a: 'removed', b: 'removed', c: 'removed' });
});

it("keeps a message whose refused copy equals a later message's, although it has another copy", async () => {
  const { fates, publish, ack } = relayWith('a', 'b');
  await publish('a', 'stored');
  await publish('same', 'refused');
  await ack('a');
  await publish('b', 'stored');
  await publish('same', 'stored');
  await ack('b');
  expect(fates).toEqual({ a: 'kept', b: 'removed' });
});

it('does not take the equal copies that a client sends together for retries', async () => {
  const { fates, write, stall, ack } = relayWith('a', 'b');
  for (const [name, outcome] of [
    ['a', 'refused'],
    ['b', 'stored'],
  ] as const) {
    write('same', outcome);
    write('same', outcome);
    await stall();
    await ack(name);
  }
  expect(fates).toEqual({ a: 'kept', b: 'removed' });
});

it('keeps a rejected message whose copy may have stood in for that of an acknowledged one', async () => {
  const { ledger, held, fates, publish, ack } = relayWith('a', 'b');
  await publish('same', 'refused');
  await publish('same', 'stored');
  await ack('a');
  held.delete('b');
  ledger.checkRemoval('reject', 0, (mustKeep) => (fates.b = mustKeep ? 'kept' : 'removed'));
  expect(fates).toEqual({ a: 'removed', b: 'kept' });
});

it('keeps the messages of a relay that goes on without its refused copy', async () => {
  const { fates, publish, ack } = relayWith('a', 'b');
  await publish('a', 'refused');
  await publish('a to another target', 'stored');
  await ack('a');
  await publish('b', 'stored');
  await ack('b');
  expect(fates).toEqual({ a: 'kept', b: 'kept' });
});

it('keeps one of two messages with equal copies, of which only the second was stored', async () => {
  const { clock, ledger, held, fates, publish, ack } = relayWith('a', 'other');
  await publish('same', 'refused');
  await ack('a');
  held.set('b', ledger.count);
  await publish('same', 'stored');
  await nextTurn();
  await ack('b');
  clock.advance(RETRY_LIMITS.waitMs);
  expect(fates).toEqual({ a: 'kept', b: 'removed' });
});

it('keeps all that are acknowledged together if a copy is missing, however much the client has published before', async () => {
  const { ledger, held, fates, publish, ack } = relayWith();
  await publish('earlier', 'stored');
  for (const name of ['a', 'b', 'c']) held.set(name, ledger.count);
  await publish('same', 'refused');
  await publish('same', 'stored');
  await publish('c', 'stored');
  await ack('a', 'b', 'c');
  expect(fates).toEqual({ a: 'kept', b: 'kept', c: 'kept' });
});

it.each(['no retry comes', 'the connection closes'])('keeps a waiting message when %s', async (end) => {
  const { clock, ledger, fates, publish, ack } = relayWith('a', 'b');
  await publish('a', 'refused');
  await ack('a');
  if (end === 'no retry comes') clock.advance(RETRY_LIMITS.waitMs);
  else ledger.endWaits();
  expect(fates).toEqual({ a: 'kept' });
});

it('keeps the messages for good if it awaits too many retries', async () => {
  const { fates, write, stall, publish, ack } = relayWith('a');
  for (const outcome of ['refused', 'stored'] as const) {
    for (let i = 0; i < RETRY_LIMITS.publishesMax; i++) write(String(i), outcome);
    await stall();
    await publish('one more', outcome);
  }
  await ack('a');
  expect(fates).toEqual({ a: 'kept' });
});
