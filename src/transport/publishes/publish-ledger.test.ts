import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { ManualClock } from '../../base/clock.ts';
import { channelName } from '../../core/channel-name.ts';
import { ANSWER_HOLD_MS } from './held-answers.ts';
import { PublishLedger, type Refusal, type Removal } from './publish-ledger.ts';

const QUOTA: Refusal = { cause: 'storage-quota', isAnswered: true };

/** `mustKeep` is undefined while the removal waits. */
function check(ledger: PublishLedger, publishesBefore: number, removal: Removal = 'ack') {
  const result: { mustKeep?: boolean } = {};
  ledger.checkRemoval(
    removal,
    { channel: channelName('source'), publishesBefore },
    (mustKeep) => (result.mustKeep = mustKeep),
  );
  return result;
}

it('waits for the earlier publishes only, whatever the order of their outcomes', () => {
  const ledger = new PublishLedger(() => false);
  const first = ledger.record(true);
  const behindFirst = check(ledger, 0);
  const second = ledger.record(true);
  const behindSecond = check(ledger, 0);
  second.refuse(QUOTA);
  expect([behindFirst, behindSecond]).toEqual([{}, {}]);
  first.accept('stored');
  expect([behindFirst, behindSecond]).toEqual([{ mustKeep: false }, { mustKeep: true }]);
});

it('keeps every message that was delivered before a refused publish, and no later one', () => {
  const ledger = new PublishLedger(() => false);
  const refused = ledger.record(true);
  const waiting = [check(ledger, 0)];
  const stored = ledger.record(true);
  waiting.push(check(ledger, 0), check(ledger, 1));
  refused.refuse(QUOTA);
  stored.accept('stored');
  const results = [...waiting, check(ledger, 0), check(ledger, 1)];
  expect(results.map(({ mustKeep }) => mustKeep)).toEqual([true, true, false, true, false]);
});

it('lets a client reject a message once it has the answer to its copy', () => {
  const ledger = new PublishLedger(() => false);
  const copy = ledger.record(true);
  const early = check(ledger, 0, 'reject');
  copy.refuse(QUOTA);
  expect([early, check(ledger, 0, 'reject')]).toEqual([{ mustKeep: true }, { mustKeep: false }]);
  ledger.record(false).refuse({ ...QUOTA, isAnswered: false });
  expect(check(ledger, 0, 'reject')).toEqual({ mustKeep: true });
});

it('keeps what is acknowledged right behind a copy that can never be stored, although another message stays unsettled', async () => {
  let isBetweenSlices = true;
  const clock = new ManualClock();
  const ledger = new PublishLedger(() => isBetweenSlices);
  ledger.watch({ clock, unsettled: () => [0] });
  const copy = ledger.record(true);
  copy.whenAnswerable('too-large', () => copy.refuse({ cause: 'too-large', isAnswered: true }));
  await nextTurn();
  const rightBehind = check(ledger, 0);
  ledger.record(true).accept('stored');
  const inTheSameRead = check(ledger, 0);
  isBetweenSlices = false;
  await nextTurn();
  const later = check(ledger, 0);
  clock.advance(ANSWER_HOLD_MS);
  await nextTurn();
  const results = [rightBehind, inTheSameRead, later, check(ledger, 0)];
  expect(results.map(({ mustKeep }) => mustKeep)).toEqual([true, true, false, false]);
});

it('keeps the original if a connector has answered such a copy without asking when it may', () => {
  const ledger = new PublishLedger(() => false);
  ledger.record(true).refuse({ cause: 'too-large', isAnswered: true });
  expect(check(ledger, 0)).toEqual({ mustKeep: true });
});

it('refuses a publish whose handler throws or rejects, and counts only the first outcome', async () => {
  const ledger = new PublishLedger(() => false);
  const fail = (): never => {
    throw new Error('refused');
  };
  expect(() => ledger.receive(true, () => QUOTA, fail)).toThrow('refused');
  expect(check(ledger, 0)).toEqual({ mustKeep: true });
  await expect(
    ledger.receive(
      true,
      () => QUOTA,
      () => nextTurn().then(fail),
    ),
  ).rejects.toThrow('refused');
  expect(check(ledger, 1)).toEqual({ mustKeep: true });
  const stored = ledger.record(true);
  stored.accept('stored');
  stored.refuse(QUOTA);
  expect(check(ledger, 2)).toEqual({ mustKeep: false });
});
