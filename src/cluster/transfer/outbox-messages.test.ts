import { describe, expect, it } from 'vitest';
import { StoppedJournals } from '../../../test/support/core/stopped-journals.ts';
import { nextTurn } from '../../base/turn.ts';
import type { OpenBroker } from '../../core/broker.ts';
import type { ChannelName } from '../../core/channel-name.ts';
import { BrokerError } from '../../core/errors.ts';
import { groupedQueuesOf } from '../../core/recovery/state-copy.ts';
import { CONTROLLER, type PeerPartitions } from '../../core/ports/peer-partitions.ts';
import { DEFAULT_QUEUE_SETTINGS, type Settlement } from '../../core/queue-types.ts';
import { RECORD_KINDS } from '../catalog/records.ts';
import type { RestoreRouting } from './index.ts';

const on = (name: string): ChannelName => name as ChannelName;
const [SOURCE, TARGET, TOPIC] = [on('source'), on('target'), on('topic')];
/** The partitions that an import assigns: logs first, then queues. */
const AT = { topic: 1, source: 2, target: 3, subscription: 4 };

async function cluster(
  deadLetters: { channel: ChannelName } | { route: string } = { channel: TARGET },
): Promise<StoppedJournals> {
  const machine = new StoppedJournals(1);
  await machine.serve(CONTROLLER, async (broker) => {
    await broker.change([
      { do: 'create-log', channel: TOPIC },
      {
        do: 'create-queue',
        channel: SOURCE,
        settings: { deadLetter: { target: deadLetters, reasons: ['rejected'] } },
      },
      { do: 'create-queue', channel: TARGET },
      { do: 'create-queue', channel: on('subscription') },
    ]);
    await broker.send(
      ['a', 'b', 'c', 'd'].map((body) => ({ channel: SOURCE, body: Buffer.from(body) })),
      { form: 'send' },
    );
  });
  return new StoppedJournals(5).import(await machine.export());
}

/** Settles the first `max` messages of the source queue, which leaves an outbox message for each. */
function fillOutbox(
  store: StoppedJournals,
  max: number,
  settlement: Settlement,
  deliver?: PeerPartitions['deliver'],
): Promise<void> {
  const use = async (broker: OpenBroker): Promise<void> => {
    broker.registerRouter('to', (channel) => [{ channel: on(channel), toLog: true }]);
    const tokens = await broker.receive({
      channel: SOURCE,
      max,
      waitMs: 0,
      dispatchMode: { kind: 'lease', leaseMs: 1000 },
    });
    await broker.settle({ tokens, settlement });
    while (broker.stats().outboxMessages < max) await nextTurn();
    await nextTurn();
  };
  return store.serve(AT.source, use, deliver);
}

/** Exports the cluster, imports it on a single node, and returns the bodies of each queue's ready messages. */
async function exported(store: StoppedJournals, prepare?: RestoreRouting): Promise<Record<string, string>> {
  const machine = await new StoppedJournals(1).import(await store.export(prepare));
  const state = await machine.state(CONTROLLER);
  expect([...state.logs.byName.keys(), ...state.core.queues.directory.retired.keys()]).toEqual([TOPIC]);
  return machine.serve(CONTROLLER, async (broker) => {
    const bodies: Record<string, string> = {};
    for (const { base } of groupedQueuesOf(state))
      bodies[base.name] = Buffer.concat(
        (await broker.peek(base.name, 10)).map(({ message }) => message.body),
      ).toString();
    return bodies;
  });
}

describe('outbox messages that are pending when a cluster is exported', () => {
  it('appear in their queues exactly once, in that export and in the next', async () => {
    const store = await cluster();
    await fillOutbox(store, 3, { kind: 'reject' });
    for (let i = 0; i < 2; i++)
      expect(await exported(store)).toEqual({ source: 'd', target: 'abc', subscription: '' });
  });

  it('are delivered without a checkpoint, which would raise the format of an old store', async () => {
    const store = await cluster();
    await fillOutbox(store, 3, { kind: 'reject' });
    const checkpoints = () =>
      Promise.all(store.journals.map(async (_, i) => (await (await store.open(i)).checkpoint())?.position));
    const before = await checkpoints();
    expect(await exported(store)).toMatchObject({ target: 'abc' });
    expect(await checkpoints()).toEqual(before);
  });

  it('are not duplicated if they were delivered and the answer was lost', async () => {
    const store = await cluster();
    const batches: Uint8Array[] = [];
    await fillOutbox(store, 2, { kind: 'reject' }, (_, batch) => {
      batches.push(batch);
      return Promise.reject(new BrokerError('unavailable', 'no answer'));
    });
    await store.serve(AT.target, async (broker) => {
      await broker.acceptOutboxMessages(batches[0]!);
      expect(broker.queueStats(TARGET)?.ready).toBeGreaterThan(0);
    });
    expect(await exported(store)).toEqual({ source: 'cd', target: 'ab', subscription: '' });
  });

  it('reach a queue that its partition has not created yet', async () => {
    const store = await cluster();
    const value = { partition: AT.target, incarnation: 'new', settings: DEFAULT_QUEUE_SETTINGS };
    await store.serve(CONTROLLER, (broker) =>
      broker.change([{ do: 'put', kind: RECORD_KINDS.queue, key: 'new', value }]),
    );
    await fillOutbox(store, 1, { kind: 'move', channel: on('new') });
    expect(await exported(store)).toMatchObject({ source: 'bcd', new: 'a' });
  });

  it('create a missing dead-letter queue', async () => {
    const store = await cluster({ channel: on('missing') });
    await fillOutbox(store, 2, { kind: 'reject' });
    expect(await exported(store)).toMatchObject({ source: 'cd', missing: 'ab' });
  });

  it('are fanned out from a log to its queues, through further outbox messages', async () => {
    const store = await cluster({ route: `to:${TOPIC}` });
    await fillOutbox(store, 2, { kind: 'reject' });
    const prepare: RestoreRouting = (brokers) =>
      brokers[AT.topic]?.setFanOut(TOPIC, [{ queue: on('subscription') }]);
    expect(await exported(store, prepare)).toEqual({ source: 'cd', target: '', subscription: 'ab' });
  });

  it('are delivered without ending a message lease, however long ago the cluster stopped', async () => {
    const store = await cluster();
    const dispatchMode = { kind: 'lease', leaseMs: 1000 } as const;
    await store.serve(AT.source, (broker) =>
      broker.receive({ channel: SOURCE, max: 1, waitMs: 0, dispatchMode }),
    );
    await fillOutbox(store, 1, { kind: 'reject' });
    store.time.advance(60_000);
    expect(await exported(store)).toEqual({ source: 'cd', target: 'b', subscription: '' });
  });

  it('fail the export, and stay pending, if their target partition cannot store them', async () => {
    const store = await cluster();
    await fillOutbox(store, 1, { kind: 'reject' });
    const full: RestoreRouting = () => (store.journals[AT.target]!.faults.lowSpace = true);
    await expect(store.export(full)).rejects.toThrow(/nearly full/);
    expect(await exported(store)).toMatchObject({ source: 'bcd', target: 'a' });
  });

  it('are the only reason for an export to write to the journals', async () => {
    const store = await cluster();
    const before = store.journals.map((journal) => journal.image().checkpoints);
    await store.export();
    expect(store.journals.map((journal) => journal.stats().entries)).toEqual([0, 0, 0, 0, 0]);
    expect(store.journals.map((journal) => journal.image().checkpoints)).toEqual(before);
  });
});
