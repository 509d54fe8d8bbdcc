import { expect, it, onTestFinished } from 'vitest';
import { ManualClock } from '../../base/clock.ts';
import { silentLog } from '../../base/log.ts';
import { MemoryJournal } from '../../journal/memory/index.ts';
import { BrokerLife } from '../broker-life.ts';
import { channelName } from '../channel-name.ts';
import { LocalBroker } from '../local-broker.ts';
import type { GroupedQueue } from './state/grouped-queue.ts';
import type { QueueStore } from './state/queue-store.ts';

const channel = channelName('q');
const dispatchMode = { kind: 'lease', leaseMs: 0 } as const;

const DAMAGES: [string, (queue: GroupedQueue, store: QueueStore) => unknown][] = [
  ['follows message', ({ base }, store) => store.renumber(base.list(0).tail, 1)],
  ['but its lists say', ({ base }) => base.inFlight++],
  ['but its members have', (queue) => queue.picked++],
  ['but its messages have', (queue) => queue.bytes++],
  ['never ends', ({ delayed }, store) => store.deadlines.remove(delayed.head)],
  ['never expires', ({ base }, store) => store.deadlines.remove(base.front)],
  ['exceed the length limit', (queue) => queue.setSettings({ ...queue.settings, maxLength: 1 })],
  ['not in the rotation', (queue) => queue.nextMember()],
  ['beside a consumer with credit', ({ consumers }) => consumers[0]!.credit++],
];

it.each(DAMAGES)('finds a broken rule: %s', async (problem, damage) => {
  const life = new BrokerLife({ journal: new MemoryJournal(), clock: new ManualClock(), log: silentLog });
  await life.recover(undefined, undefined);
  const broker = new LocalBroker(life);
  onTestFinished(() => broker.close());
  await broker.change([{ do: 'create-queue', channel, settings: { messageTtlMs: 60_000 } }]);
  const body = Buffer.from('x');
  await broker.send(
    [0, 0, 0, 1000].map((delayMs) => ({ channel, body, policy: { delayMs } })),
    { form: 'send' },
  );
  await new Promise((onDeliveries) =>
    broker.consume({ channel, dispatchMode, credit: 1, onDeliveries, onCancel: () => undefined }),
  );
  broker.checkInvariants();

  const { queues } = life.core;
  damage(queues.byName.get(channel)!.groupedQueue, queues);
  expect(() => broker.checkInvariants()).toThrow(problem);
});
