import { expect, it, onTestFinished } from 'vitest';
import { ManualClock } from '../../base/clock.ts';
import { silentLog } from '../../base/log.ts';
import { openBroker } from '../../core/broker.ts';
import { channelName } from '../../core/channel-name.ts';
import { BrokerError } from '../../core/errors.ts';
import { SINGLE_NODE, type NodeBus } from '../../core/ports/node-bus.ts';
import { MemoryJournal } from '../../journal/memory/index.ts';
import { MessageGroups } from './message-groups.ts';

const channel = channelName('orders');
const clock = new ManualClock();

/** Each group has two messages, and the first one of `held` groups is in flight. */
async function orderedQueue(groups: number, held: number) {
  const broker = await openBroker({ journal: new MemoryJournal(), clock, log: silentLog });
  onTestFinished(() => broker.close());
  await broker.change([{ do: 'create-queue', channel, settings: { subChannelMarks: ['.g.'] } }]);
  const messages = Array.from({ length: groups }, (_, i) => ({
    channel: channelName(`orders.g.${i}`),
    body: Buffer.from('x'),
  }));
  await broker.send(messages, { form: 'send' });
  await broker.receive({ channel, max: held, waitMs: 0, dispatchMode: { kind: 'lease', leaseMs: 1000 } });
  await broker.send(messages, { form: 'send' });
  return broker;
}

it.each([3, 1_100])('counts the blocked messages of %i held groups among many', async (held) => {
  const broker = await orderedQueue(1_200, held);
  const groups = new MessageGroups({ partitions: () => [broker], clock }, SINGLE_NODE);
  expect([...(await groups.factsOf([broker.queueStats(channel)!]))]).toEqual([[channel, { blocked: held }]]);
  const list = await groups.list(channel, { search: '', max: 4 });
  expect([list.total, list.groups.map(({ blocked }) => blocked)]).toEqual([
    1_200,
    [1, 1, 1, held > 3 ? 1 : 0],
  ]);
  expect((await groups.list(channel, { search: '119', max: 1 })).groups).toMatchObject([{ id: '119' }]);
});

it("gives no count, and says why it has no list, if the queue's leader does not answer", async () => {
  const stats = (await orderedQueue(1, 1)).queueStats(channel)!;
  const bus: NodeBus = {
    ...SINGLE_NODE,
    members: () => [SINGLE_NODE.self, 'starting'],
    request: () =>
      Promise.reject(new BrokerError('unavailable', 'No such service', { errorCode: 'missing-service' })),
  };
  const groups = new MessageGroups({ partitions: () => [], clock }, bus);
  expect((await groups.factsOf([stats])).size).toBe(0);
  await expect(groups.list(channel, { search: '', max: 1 })).rejects.toThrow('has not answered');
});
