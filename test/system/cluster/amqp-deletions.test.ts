import type { Options } from 'amqplib';
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { ManualClock } from '../../../src/base/clock.js';
import { deferred } from '../../../src/base/deferred.js';
import { ClusterBroker } from '../../../src/cluster/facade/cluster-broker.js';
import { OwnPartition } from '../../../src/cluster/partitions/own-partition.js';
import { ClusterLocks } from '../../../src/connectors/amqp/cluster/locks.js';
import { ROSTER } from '../../../src/connectors/amqp/cluster/nodes.js';
import { channelName } from '../../../src/core/channel-name.js';
import { BrokerError } from '../../../src/core/errors.js';
import {
  clientOf,
  collect,
  hasQueue,
  manage,
  PATIENTLY,
  publish,
  startLocalNode,
  type AmqpClient,
  type LocalNode,
} from '../../support/cluster/amqp-nodes.js';
import { natsMissing, startNats, type NatsServers } from '../../support/cluster/nats-server.js';
import { balanced } from '../../support/cluster/test-cluster.js';

const EXPIRES_MS = 1_000;

/** Stops the next call of a method. */
function pauseNext(prototype: object, method: string, isMeant = (_args: unknown[]) => true) {
  const methods = prototype as Record<string, (...args: unknown[]) => Promise<unknown>>;
  const original = methods[method]!;
  const reached = deferred<unknown[]>();
  const resumed = deferred<undefined>();
  const ended = deferred<undefined>();
  const spy = vi.spyOn(methods, method).mockImplementation(async function (this: unknown, ...args) {
    if (!isMeant(args)) return original.apply(this, args);
    spy.mockRestore();
    reached.resolve(args);
    await resumed.promise;
    return original.apply(this, args).finally(() => ended.resolve(undefined));
  });
  const resume = (): Promise<undefined> => {
    resumed.resolve(undefined);
    return ended.promise;
  };
  onTestFinished(() => void resume());
  return { reached: reached.promise, resume };
}

const pauseAfterCheck = () =>
  pauseNext(ClusterBroker.prototype, 'change', (args) => JSON.stringify(args).includes('delete-queue'));

describe.skipIf(natsMissing !== undefined)('the conditional deletion of a spread queue', () => {
  const clock = new ManualClock(Date.now());
  let nats: NatsServers;
  let leader: LocalNode, gateway: LocalNode;
  let admin: AmqpClient, bystander: AmqpClient;
  let neighbour: string;
  let names = 0;
  beforeAll(async () => {
    nats = await startNats();
    leader = await startLocalNode({ clock, nats: { url: nats.url } });
    gateway = await startLocalNode({ clock, nats: { url: nats.url, gateway: true } });
    await balanced([leader]);
    const roster = () => gateway.broker.registry.get(ROSTER.kind, ROSTER.key)?.value;
    await vi.waitFor(() => expect(roster()).toHaveLength(2), PATIENTLY);
    admin = await clientOf(leader);
    bystander = await clientOf(gateway);
    neighbour = await queueIn(1);
  });
  afterAll(async () => {
    await gateway.stop(0);
    await leader.stop(0);
    await nats.stop();
  });

  async function queueIn(partition: number, options?: Options.AssertQueue): Promise<string> {
    for (;;) {
      const { queue } = await admin.channel.assertQueue(`q${++names}`, options);
      const channel = channelName(`amqp.default.${queue}`);
      const places = [{ queue: channel }, { log: channel }].map((one) => leader.placement?.partitionOf(one));
      if (places.includes(partition)) return queue;
    }
  }

  /** Another queue of the partition goes on. An earlier request that did not wait has been answered by then. */
  async function useNeighbour(): Promise<void> {
    for (let i = 0; i < 4; i++) await publish(bystander, '', neighbour, 'm');
  }

  const deleteIfEmpty = async (queue: string) =>
    (await clientOf(leader)).channel.deleteQueue(queue, { ifEmpty: true });

  it.each([
    ['a classic queue', 'classic', deleteIfEmpty],
    ['a stream', 'stream', deleteIfEmpty],
    [
      'a queue, over HTTP',
      'quorum',
      (queue: string) => manage(leader, `queues/%2F/${queue}?if-empty=true`, 'DELETE'),
    ],
  ])('confirms no message between the check and the deletion of %s', async (_, type, remove) => {
    const queue = await queueIn(1, { arguments: { 'x-queue-type': type } });
    const pause = pauseAfterCheck();
    const deleting = remove(queue);
    await pause.reached;
    const confirmed = vi.fn();
    const publishing = publish(await clientOf(gateway), '', queue, 'm').then(confirmed);
    await useNeighbour();
    expect(confirmed).not.toHaveBeenCalled();
    await Promise.all([pause.resume(), deleting, publishing]);
    expect(await hasQueue(gateway, queue)).toBe(false);
  });

  it('lets the queue go on if its node stalls, and then checks again', async () => {
    const queue = await queueIn(1);
    const pause = pauseAfterCheck();
    const outcome = deleteIfEmpty(queue).catch(String);
    await pause.reached;
    await publish(await clientOf(gateway), '', queue, 'm');
    await pause.resume();
    expect(await outcome).toEqual(expect.stringContaining('not empty'));
    expect((await admin.channel.checkQueue(queue)).messageCount).toBe(1);
  });

  it('counts a dead letter that waits in another partition', async () => {
    const queue = await queueIn(1);
    const source = await queueIn(2, { deadLetterExchange: '', deadLetterRoutingKey: queue, maxLength: 1 });
    const cut = vi
      .spyOn(OwnPartition.prototype, 'acceptOutboxMessages')
      .mockRejectedValue(new BrokerError('unavailable', 'cut off'));
    for (const body of ['dead', 'alive']) await publish(admin, '', source, body);
    await vi.waitFor(() => expect(cut).toHaveBeenCalled(), PATIENTLY);
    await expect(deleteIfEmpty(queue)).rejects.toThrow('not empty');
  });

  const UNUSED: [string, Options.AssertQueue, (queue: string) => Promise<unknown>][] = [
    [
      'if-unused',
      {},
      async (queue) => (await clientOf(leader)).channel.deleteQueue(queue, { ifUnused: true }),
    ],
    [
      'auto-delete',
      { autoDelete: true },
      async (queue) => {
        const last = await clientOf(leader);
        await collect(last, queue);
        await last.channel.close();
      },
    ],
    ['x-expires', { expires: EXPIRES_MS }, async () => clock.advance(EXPIRES_MS)],
  ];

  it.each(UNUSED)(
    "refuses another node's consumer that comes after the check of %s",
    async (_, options, remove) => {
      const { queue } = await admin.channel.assertQueue(`q${++names}`, options);
      const pause = pauseAfterCheck();
      const deleting = remove(queue);
      await pause.reached;
      const outcome = collect(await clientOf(gateway), queue).catch(String);
      await useNeighbour();
      await Promise.all([pause.resume(), deleting]);
      expect(await outcome).toEqual(expect.stringContaining('404'));
    },
  );

  it('keeps an expired queue that is used before it is locked, and expires it later', async () => {
    const { queue } = await admin.channel.assertQueue('late', { expires: EXPIRES_MS });
    const pause = pauseNext(ClusterLocks.prototype, 'run');
    clock.advance(EXPIRES_MS);
    await pause.reached;
    await bystander.channel.get(queue);
    await pause.resume();
    expect(await hasQueue(leader, queue)).toBe(true);
    clock.advance(EXPIRES_MS);
    await expect.poll(() => hasQueue(leader, queue), PATIENTLY).toBe(false);
  });
});
