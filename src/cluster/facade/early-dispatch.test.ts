import { describe, expect, it, vi } from 'vitest';
import {
  ACK,
  channel,
  message,
  PATIENTLY,
  start,
  texts,
} from '../../../test/support/cluster/gateway-client.ts';
import { BrokerError } from '../../core/errors.ts';
import { EARLY_ENTRY_BYTES_MAX } from '../../core/queue/enqueue/early-entries.ts';
import type { Delivery, DispatchMode, Settlement } from '../../core/queue-types.ts';

const EARLY = { form: 'send', early: true } as const;
const LEASE: DispatchMode = { kind: 'lease', leaseMs: 0 };
const REQUEUE: Settlement = { kind: 'nack', cause: 'failed', to: 'origin' };

/** The publisher and the consumer are on two gateways. The queue is empty, and its leader commits nothing more. */
async function withWaitingConsumer(dispatchMode = LEASE) {
  const world = await start();
  const { cluster, broker, faults } = world;
  const node = await cluster.join('gateway');
  const got: Delivery[] = [];
  const consumer = node.broker.consume({
    channel,
    dispatchMode,
    credit: 100,
    early: true,
    onDeliveries: (deliveries) => got.push(...deliveries),
    onCancel: () => undefined,
  });
  const receives = (...expected: string[]) =>
    vi.waitFor(() => expect(texts(got)).toEqual(expected), PATIENTLY);
  const settle = (settlement: Settlement) => node.broker.settle({ tokens: got.slice(-1), settlement });
  await receives('old');
  await broker.send([message('reserves')], EARLY);
  await receives('old', 'reserves');
  await node.broker.settle({ tokens: got.splice(0), settlement: ACK, durable: true });
  faults.holdCommits = true;
  /** Checks that the queue has no other message, by sending a last one. */
  const endsWith = async (...expected: string[]) => {
    await broker.send([message('last')], { form: 'send' });
    await receives(...expected, 'last');
    expect(world.warnings.join()).not.toContain('given up');
  };
  return { ...world, node, consumer, got, receives, settle, endsWith };
}

describe('a message for a waiting consumer on another node', () => {
  it('is delivered before its commit, and confirmed by its acknowledgement', async () => {
    const { broker, receives, settle, crash, endsWith } = await withWaitingConsumer();
    const sent = broker.send([message('a')], EARLY);
    await receives('a');
    await settle(ACK);
    expect(await sent).toMatchObject([{ ok: true }]);
    crash();
    await endsWith('a');
  });

  it('is not confirmed while it is neither stored nor acknowledged', async () => {
    const { broker, cluster, receives, crash } = await withWaitingConsumer();
    const onAnswer = vi.fn();
    const sent = broker.send([message('a')], EARLY).then(onAnswer);
    await receives('a');
    await cluster.arrived();
    expect(onAnswer).not.toHaveBeenCalled();
    crash();
    await sent;
  });

  it('stays with its consumer if the leader crashes before the commit, and the send gets its first result', async () => {
    const { broker, got, receives, settle, crash, endsWith } = await withWaitingConsumer();
    const sent = broker.send([message('a')], EARLY);
    await receives('a');
    crash();
    expect(await sent).toMatchObject([{ sequence: got[0]?.sequence, id: got[0]?.message.id }]);
    expect(await settle(ACK)).toEqual({ refused: [] });
    await endsWith('a');
  });

  it('can be requeued after that crash', async () => {
    const { broker, got, receives, settle, crash, endsWith } = await withWaitingConsumer();
    const sent = broker.send([message('a')], EARLY);
    await receives('a');
    const requeued = settle(REQUEUE);
    crash();
    await Promise.all([sent, requeued]);
    await endsWith('a', 'a');
    expect(got[1]).toMatchObject({ receiveCount: 2 });
  });

  it.each<DispatchMode>([LEASE, { kind: 'auto' }])(
    'is not delivered again if that crash loses only its confirm: $kind',
    async (mode) => {
      const { broker, interrupted, receives, settle, crash, endsWith } = await withWaitingConsumer(mode);
      const acknowledge = () => receives('a').then(() => mode === LEASE && settle(ACK));
      await interrupted(() => broker.send([message('a')], EARLY), crash, acknowledge);
      await endsWith('a');
    },
  );

  it('is not routed elsewhere if its queue is deleted before the next leader serves', async () => {
    const { broker, leader, successor, receives } = await withWaitingConsumer();
    const sent = broker.send([message('a')], EARLY);
    await receives('a');
    leader.crash();
    await broker.change([{ do: 'delete-queue', channel }]);
    successor.node.takePartitions();
    expect(await sent).toMatchObject([{ ok: true }]);
  });

  it('is not stored again if a checkpoint has forgotten the result of its send', async () => {
    const world = await withWaitingConsumer();
    const { broker, node, own, faults, got, consumer } = world;
    vi.spyOn(node.broker.holdings, 'confirm').mockResolvedValueOnce();
    faults.holdCommits = false;
    await broker.send([message('a')], EARLY);
    await world.receives('a');
    consumer.cancel();
    await node.broker.settle({ tokens: got, settlement: ACK, durable: true });
    // It raises the floor of the publisher's calls, and stores no result of its own.
    await broker.settle({ tokens: got, settlement: ACK });
    await own.broker.checkpoint();
    world.crash();
    await broker.send([message('last')], { form: 'send' });
    expect(await world.ready()).toEqual(['last']);
  });

  it('does not share its sequence with a message of the next leader, whatever the clocks say', async () => {
    const world = await withWaitingConsumer();
    const { broker, own, faults, node, got } = world;
    faults.holdCommits = false;
    await own.broker.checkpoint();
    faults.holdCommits = true;
    const sent = broker.send([message('a')], EARLY);
    await world.receives('a');
    node.crash();
    world.crash();
    const [stored] = await sent;
    expect(stored?.ok === true && stored.sequence).toBeGreaterThan(got[0]!.sequence);
  });

  it('is stored without early dispatch after the write of a reservation has failed', async () => {
    const world = await start();
    const { broker, cluster, faults } = world;
    const got: Delivery[] = [];
    const onDeliveries = (deliveries: readonly Delivery[]): void => void got.push(...deliveries);
    broker.consume({ channel, dispatchMode: LEASE, credit: 9, early: true, onDeliveries, onCancel: vi.fn() });
    await vi.waitFor(() => expect(got).toHaveLength(1), PATIENTLY);
    await broker.settle({ tokens: got.splice(0), settlement: ACK, durable: true });
    faults.failNextGroup = new BrokerError('unavailable', 'The stream is full');
    await expect(broker.send([message('a')], EARLY)).rejects.toThrow('full');
    faults.holdCommits = true;
    const sent = broker.send([message('b')], EARLY);
    await cluster.arrived();
    expect(got).toEqual([]);
    world.crash();
    await sent;
  });

  it.each([
    ['has several copies', [message('a'), message('b')]],
    ['is large', [message('a'.repeat(EARLY_ENTRY_BYTES_MAX))]],
  ])('waits for its commit if it %s', async (_title, messages) => {
    const { broker, cluster, got, crash } = await withWaitingConsumer();
    const sent = broker.send(messages, EARLY);
    await cluster.arrived();
    expect(got).toEqual([]);
    crash();
    await sent;
  });
});
