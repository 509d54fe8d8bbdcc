import type { GetMessage, Options } from 'amqplib';
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { ManualClock } from '../../../src/base/clock.ts';
import { CatalogAccess } from '../../../src/cluster/catalog/catalog-access.ts';
import { HOLD_LIMITS } from '../../../src/cluster/catalog/held-names.ts';
import { HOLD_KIND } from '../../../src/cluster/catalog/records.ts';
import { ClusterBroker } from '../../../src/cluster/facade/cluster-broker.ts';
import { OwnPartition } from '../../../src/cluster/partitions/own-partition.ts';
import { ClusterLocks } from '../../../src/connectors/amqp/cluster/locks.ts';
import { MEMBERSHIP } from '../../../src/connectors/amqp/topology/sharing.ts';
import { channelName } from '../../../src/core/channel-name.ts';
import { BrokerError } from '../../../src/core/errors.ts';
import {
  clientOf,
  collect,
  hasQueue,
  manage,
  PATIENTLY,
  publish,
  startLocalNode,
  transactional,
  type AmqpClient,
  type LocalNode,
} from '../../support/cluster/amqp-nodes.ts';
import { natsMissing, startNats, type NatsServers } from '../../support/cluster/nats-server.ts';
import { balanced } from '../../support/cluster/test-cluster.ts';

const EXPIRES_MS = 1_000;
const LONGER_THAN_A_TEST_MS = 3_600_000;

const channelOf = (queue: string) => channelName(`amqp.default.${queue}`);

/** Stops the next call of a method. */
function pauseNext(prototype: object, method: string, isMeant = (_args: unknown[]) => true) {
  const methods = prototype as Record<string, (...args: unknown[]) => Promise<unknown>>;
  const original = methods[method]!;
  const reached = Promise.withResolvers<unknown[]>();
  const resumed = Promise.withResolvers<Error | undefined>();
  const ended = Promise.withResolvers<undefined>();
  let isReached = false;
  const spy = vi.spyOn(methods, method).mockImplementation(async function (this: unknown, ...args) {
    if (!isMeant(args)) return original.apply(this, args);
    spy.mockRestore();
    isReached = true;
    reached.resolve(args);
    const error = await resumed.promise;
    const result = await original.apply(this, args).finally(() => ended.resolve(undefined));
    if (error !== undefined) throw error;
    return result;
  });
  /** With an error, the call takes effect and then fails. */
  const resume = (error?: Error): Promise<undefined> => {
    resumed.resolve(error);
    return ended.promise;
  };
  onTestFinished(() => void resume());
  return { reached: reached.promise, isReached: () => isReached, resume };
}

function cutOutboxes() {
  return vi
    .spyOn(OwnPartition.prototype, 'acceptOutboxMessages')
    .mockRejectedValue(new BrokerError('unavailable', 'cut off'));
}

function pauseAfterCheck(holdMs = LONGER_THAN_A_TEST_MS) {
  vi.spyOn(HOLD_LIMITS, 'ageMs', 'get').mockReturnValue(holdMs);
  return pauseNext(CatalogAccess.prototype, 'change', (args) =>
    JSON.stringify(args).includes('delete-queue'),
  );
}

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
    const listedNodes = () => gateway.broker.registry.get(MEMBERSHIP.kind, MEMBERSHIP.key)?.value;
    await vi.waitFor(() => expect(listedNodes()).toHaveLength(2), PATIENTLY);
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
      const channel = channelOf(queue);
      const places = [{ queue: channel }, { log: channel }].map((one) => leader.placement?.partitionOf(one));
      if (places.includes(partition)) return queue;
    }
  }

  /** Another queue of the partition goes on. An earlier request that did not wait has been answered by then. */
  async function useNeighbour(): Promise<void> {
    for (let i = 0; i < 4; i++) await publish(bystander, '', neighbour, 'm');
  }

  /** One step may not suffice: a queue's idle time starts again if a node answers late. */
  async function advanceUntil(isDone: () => boolean | Promise<boolean>): Promise<void> {
    await vi.waitUntil(async () => {
      if (await isDone()) return true;
      clock.advance(EXPIRES_MS);
      return false;
    }, PATIENTLY);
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
    const pause = pauseAfterCheck(HOLD_LIMITS.ageMs);
    const outcome = deleteIfEmpty(queue).catch(String);
    await pause.reached;
    await publish(await clientOf(gateway), '', queue, 'm');
    await pause.resume();
    expect(await outcome).toEqual(expect.stringContaining('not empty'));
    expect((await admin.channel.checkQueue(queue)).messageCount).toBe(1);
  });

  it('lets the queue go on if the answer to its hold is lost', async () => {
    const queue = await queueIn(1);
    vi.spyOn(HOLD_LIMITS, 'ageMs', 'get').mockReturnValue(LONGER_THAN_A_TEST_MS);
    const pause = pauseNext(CatalogAccess.prototype, 'change', (args) =>
      JSON.stringify(args).includes(HOLD_KIND),
    );
    const deleting = gateway.broker.change([
      { do: 'delete-queue', channel: channelOf(queue), ifEmpty: true },
    ]);
    await pause.reached;
    await Promise.all([
      pause.resume(new BrokerError('unavailable', 'No answer')),
      expect(deleting).rejects.toThrow('No answer'),
    ]);
    await publish(bystander, '', queue, 'm');
    expect((await admin.channel.checkQueue(queue)).messageCount).toBe(1);
  });

  it('counts a dead letter that waits in another partition', async () => {
    const queue = await queueIn(1);
    const source = await queueIn(2, { deadLetterExchange: '', deadLetterRoutingKey: queue, maxLength: 1 });
    const cut = cutOutboxes();
    for (const body of ['dead', 'alive']) await publish(admin, '', source, body);
    await vi.waitFor(() => expect(cut).toHaveBeenCalled(), PATIENTLY);
    await expect(deleteIfEmpty(queue)).rejects.toThrow('not empty');
  });

  it("counts one for the admin API's deletion too, and deletes an empty queue of any partition", async () => {
    const [channel, source] = [channelName('native'), await queueIn(2)];
    const at = { queue: channelOf(neighbour) };
    const settings = { deadLetter: { target: { channel }, reasons: ['rejected'] } } as const;
    await leader.broker.change([
      { do: 'create-queue', channel, at },
      { do: 'update-queue', channel: channelOf(source), settings },
    ]);
    const cut = cutOutboxes();
    await publish(admin, '', source, 'dead');
    admin.channel.reject((await admin.channel.get(source)) as GetMessage, false);
    await admin.channel.checkQueue(source);
    const remove = () => gateway.broker.change([{ do: 'delete-queue', channel, ifEmpty: true }]);
    await expect(remove()).rejects.toMatchObject({ kind: 'precondition' });
    cut.mockRestore();
    await advanceUntil(async () => (await leader.broker.peek(channel, 1)).length > 0);
    await leader.broker.purge(channel, { ready: true, delayed: false, inFlight: false });
    await vi.waitFor(remove, PATIENTLY);
  });

  it('routes a dead letter again that was in an outbox during an unconditional deletion', async () => {
    const queue = await queueIn(1);
    const { exchange, bodies } = await exchangeWithAlternate(queue);
    const source = await queueIn(2, { deadLetterExchange: exchange, maxLength: 1 });
    const cut = cutOutboxes();
    for (const body of ['dead', 'alive']) await publish(admin, '', source, body);
    await admin.channel.checkQueue(source);
    await admin.channel.deleteQueue(queue);
    cut.mockRestore();
    await advanceUntil(() => bodies.length > 0);
    expect(bodies).toEqual(['dead']);
  });

  it('does not bring back a queue whose deletion has met a dead letter with very many targets', async () => {
    const { channel } = admin;
    const { exchange } = await channel.assertExchange('wide', 'fanout');
    const queue = await queueIn(1);
    const last = await queueIn(1);
    const others = Array.from({ length: 16 }, (_, at) => `wide${at}`);
    for (const name of [queue, ...others, last]) {
      await channel.assertQueue(name);
      await channel.bindQueue(name, exchange, '');
    }
    const bodies = await collect(admin, last);
    const source = await queueIn(2, { deadLetterExchange: exchange, maxLength: 1 });
    const pause = pauseAfterCheck();
    const deleting = deleteIfEmpty(queue);
    await pause.reached;
    for (const body of ['dead', 'behind it']) await publish(bystander, '', source, body);
    await Promise.all([pause.resume(), deleting]);
    await publish(bystander, '', source, 'alive');
    await advanceUntil(() => bodies.length === 2);
    await useNeighbour();
    expect(leader.broker.queueStats(channelOf(queue))).toBeUndefined();
  });

  it('routes a delayed message again that was in an outbox during an unconditional deletion', async () => {
    const delaying = 'delaying';
    await admin.channel.assertExchange(delaying, 'x-delayed-message', {
      arguments: { 'x-delayed-type': 'fanout' },
    });
    const queue = await queueIn(1);
    const { exchange, bodies } = await exchangeWithAlternate(queue);
    admin.channel.publish(delaying, '', Buffer.from('due'), { headers: { 'x-delay': EXPIRES_MS } });
    await admin.channel.waitForConfirms();
    await admin.channel.bindExchange(exchange, delaying, '');
    const cut = cutOutboxes();
    await advanceUntil(() => cut.mock.calls.length > 0);
    expect(await admin.channel.deleteQueue(queue)).toEqual({ messageCount: 0 });
    cut.mockRestore();
    await advanceUntil(() => bodies.length > 0);
    expect(bodies).toEqual(['due']);
  });

  it('counts a message that an unconditional deletion drops after its first count', async () => {
    const queue = await queueIn(1);
    const pause = pauseNext(ClusterBroker.prototype, 'change');
    const deleting = (await clientOf(gateway)).channel.deleteQueue(queue);
    await pause.reached;
    await leader.broker.send([{ channel: channelOf(queue), body: Buffer.from('late') }], { form: 'send' });
    await pause.resume();
    expect(await deleting).toEqual({ messageCount: 1 });
  });

  it('refuses a queue with messages without waiting for other partitions', async () => {
    const queue = await queueIn(1);
    await publish(admin, '', queue, 'm');
    const search = vi.spyOn(leader.placement!.holds, 'hasMessagesOnTheirWay');
    await expect(deleteIfEmpty(queue)).rejects.toThrow('not empty');
    expect(search).not.toHaveBeenCalled();
    await admin.channel.purgeQueue(queue);
    await deleteIfEmpty(queue);
    expect(search).toHaveBeenCalled();
  });

  /** An exchange that is bound to `queue`, and the messages that reach its alternate exchange. */
  async function exchangeWithAlternate(queue: string) {
    const { channel } = admin;
    const spare = await queueIn(2);
    await channel.assertExchange(spare, 'fanout');
    await channel.bindQueue(spare, spare, '');
    const { exchange } = await channel.assertExchange(queue, 'fanout', { alternateExchange: spare });
    await channel.bindQueue(queue, exchange, '');
    return { exchange, bodies: await collect(admin, spare) };
  }

  it.each(['classic', 'stream'])(
    'routes a publish again that waited for the deletion of a %s queue',
    async (type) => {
      const queue = await queueIn(1, { arguments: { 'x-queue-type': type } });
      const { exchange, bodies } = await exchangeWithAlternate(queue);
      const client = await clientOf(gateway);
      const returned: string[] = [];
      client.channel.on('return', ({ content }: GetMessage) => returned.push(content.toString()));
      const pause = pauseAfterCheck();
      const deleting = deleteIfEmpty(queue);
      await pause.reached;
      client.channel.publish(exchange, '', Buffer.from('rerouted'), { mandatory: true });
      client.channel.publish('', queue, Buffer.from('returned'), { mandatory: true });
      await useNeighbour();
      await Promise.all([pause.resume(), deleting, client.channel.waitForConfirms()]);
      expect(returned).toEqual(['returned']);
      await vi.waitFor(() => expect(bodies).toEqual(['rerouted']), PATIENTLY);
    },
  );

  it('routes a commit again whose queue was deleted on its way', async () => {
    const queue = await queueIn(1);
    const { exchange, bodies } = await exchangeWithAlternate(queue);
    const { channel, commit } = await transactional(await clientOf(gateway));
    channel.publish(exchange, '', Buffer.from('rerouted'));
    const pause = pauseNext(ClusterBroker.prototype, 'send');
    const committed = commit();
    await pause.reached;
    await deleteIfEmpty(queue);
    await Promise.all([pause.resume(), committed]);
    await vi.waitFor(() => expect(bodies).toEqual(['rerouted']), PATIENTLY);
  });

  /** Rejects a message of `source` between the check and the deletion of `queue`. */
  async function rejectDuringDeletion(source: string, queue: string): Promise<void> {
    await publish(admin, '', source, 'dead');
    const pause = pauseAfterCheck();
    const deleting = deleteIfEmpty(queue);
    await pause.reached;
    admin.channel.reject((await admin.channel.get(source)) as GetMessage, false);
    await useNeighbour();
    await Promise.all([pause.resume(), deleting]);
    await useNeighbour();
  }

  describe.each([
    ['its own', 1],
    ['another', 2],
  ])('with a dead letter from %s partition after the check', (_, partition) => {
    it('leaves an at-least-once dead letter in its source', async () => {
      const queue = await queueIn(1);
      const source = await queueIn(partition, {
        deadLetterExchange: '',
        deadLetterRoutingKey: queue,
        arguments: {
          'x-queue-type': 'quorum',
          'x-overflow': 'reject-publish',
          'x-dead-letter-strategy': 'at-least-once',
        },
      });
      await rejectDuringDeletion(source, queue);
      await admin.channel.assertQueue(queue);
      const bodies = await collect(admin, queue);
      await advanceUntil(() => bodies.length > 0);
      expect(bodies).toEqual(['dead']);
    });

    it.each(['classic', 'stream'])(
      'routes an at-most-once one past a %s queue, also if its source goes too',
      async (type) => {
        const queue = await queueIn(1, { arguments: { 'x-queue-type': type } });
        const { exchange, bodies } = await exchangeWithAlternate(queue);
        const source = await queueIn(partition, { deadLetterExchange: exchange });
        await rejectDuringDeletion(source, queue);
        await admin.channel.deleteQueue(source);
        await advanceUntil(() => bodies.length > 0);
        expect(bodies).toEqual(['dead']);
      },
    );

    it('routes what a full queue passes on to the alternate exchange', async () => {
      const queue = await queueIn(1);
      const { exchange, bodies } = await exchangeWithAlternate(queue);
      const full = await queueIn(partition, {
        deadLetterExchange: exchange,
        maxLength: 0,
        arguments: { 'x-overflow': 'reject-publish-dlx' },
      });
      const source = await queueIn(partition, { deadLetterExchange: '', deadLetterRoutingKey: full });
      await rejectDuringDeletion(source, queue);
      await advanceUntil(() => bodies.length > 0);
      expect(bodies).toEqual(['dead']);
    });

    it('lets a dead letter that names its channel create that again', async () => {
      const queue = await queueIn(1);
      const source = await queueIn(partition);
      const channel = channelOf(queue);
      const settings = { deadLetter: { target: { channel }, reasons: ['rejected'] } } as const;
      await leader.broker.change([{ do: 'update-queue', channel: channelOf(source), settings }]);
      await rejectDuringDeletion(source, queue);
      const peek = () => leader.broker.peek(channel, 2).catch(() => []);
      await advanceUntil(async () => (await peek()).length > 0);
      expect(await peek()).toHaveLength(1);
    });
  });

  const UNUSED: [
    string,
    Options.AssertQueue,
    (queue: string, isChecked: () => boolean) => Promise<unknown>,
  ][] = [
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
    ['x-expires', { expires: EXPIRES_MS }, (_, isChecked) => advanceUntil(isChecked)],
  ];

  it.each(UNUSED)(
    "refuses another node's consumer that comes after the check of %s",
    async (_, options, remove) => {
      const { queue } = await admin.channel.assertQueue(`q${++names}`, options);
      const pause = pauseAfterCheck();
      const deleting = remove(queue, pause.isReached);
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
    await advanceUntil(pause.isReached);
    await bystander.channel.get(queue);
    await pause.resume();
    expect(await hasQueue(leader, queue)).toBe(true);
    await advanceUntil(async () => !(await hasQueue(leader, queue)));
  });
});
