import { describe, expect, it } from 'vitest';
import { ManualClock } from '../../../base/clock.ts';
import { silentLog } from '../../../base/log.ts';
import { createMemoryJournal, type MemoryFaults, type MemoryImage } from '../../../journal/memory/index.ts';
import { openBroker } from '../../broker.ts';
import type { CallNumber } from '../../call-types.ts';
import { channelName } from '../../channel-name.ts';
import type { LeaseToken } from '../../queue-types.ts';
import type { EarlyEntry } from '../../reclaim-types.ts';

const channel = channelName('jobs');
const HOLDER = { node: 'consumer' };

/** The publisher has had the answers to all its earlier calls. */
const callOf = (number: number): CallNumber => ({ session: 'publisher', number, floor: number });

async function openLeader(image?: MemoryImage) {
  const faults: MemoryFaults = {};
  const journal = createMemoryJournal({ faults, ...(image && { image }) });
  const broker = await openBroker({
    journal,
    clock: new ManualClock(),
    log: silentLog,
    inheritsLeases: true,
  });
  return { broker, journal, faults };
}

/** A leader dispatches two messages early, and crashes before it commits them. */
async function crashAfterTwo() {
  const { broker, journal, faults } = await openLeader();
  broker.nodeLeases.requeueRest();
  await broker.change([{ do: 'create-queue', channel }]);
  const entries: EarlyEntry[] = [];
  const tokens: LeaseToken[] = [];
  broker.consume({
    channel,
    dispatchMode: { kind: 'lease', leaseMs: 0 },
    credit: 9,
    early: true,
    onDeliveries: (deliveries, bytes) => {
      if (bytes === undefined) return;
      entries.push({ queue: channel, bytes });
      tokens.push(...deliveries);
    },
    onCancel: () => undefined,
  });
  const send = (number: number): Promise<unknown> => {
    const call = callOf(number);
    broker.calls.of(call)!.encode = (w) => w.u8(number);
    return broker.send([{ channel, body: Buffer.from('a') }], { form: 'send', early: true, call });
  };
  await send(1);
  await broker.flush();
  faults.holdCommits = true;
  void send(2);
  void send(3);
  expect(entries).toHaveLength(2);
  return { image: journal.crash(0), entries, tokens };
}

// An acknowledgement may have confirmed the publish, while the consumer's node has yet to get the answer to that acknowledgement.
describe('the entry of an early delivery is restored although its publisher has moved on', () => {
  it('to a call that reaches the new leader first', async () => {
    const { image, entries, tokens } = await crashAfterTwo();
    const { broker } = await openLeader(image);
    broker.calls.of(callOf(4));
    broker.nodeLeases.restoreEntries(entries);
    expect(broker.nodeLeases.reclaim(HOLDER, tokens, [])).toEqual([]);
  });

  it('to a send that a leader has restored before it crashed too', async () => {
    const { image, entries, tokens } = await crashAfterTwo();
    const second = await openLeader(image);
    second.broker.nodeLeases.restoreEntries(entries.slice(1));
    await second.broker.flush();
    const { broker } = await openLeader(second.journal.crash(0));
    broker.nodeLeases.restoreEntries(entries);
    expect(broker.nodeLeases.reclaim(HOLDER, tokens, [])).toEqual([]);
    expect(broker.queueStats(channel)).toMatchObject({ ready: 0, inFlight: 3 });
  });
});

it('restores nothing once the take-over has ended', async () => {
  const { image, entries, tokens } = await crashAfterTwo();
  const { broker } = await openLeader(image);
  broker.nodeLeases.requeueRest();
  broker.nodeLeases.restoreEntries(entries);
  expect(broker.nodeLeases.reclaim(HOLDER, tokens, [])).toEqual(tokens);
});
