import { expect, it, onTestFinished } from 'vitest';
import { quietTurns } from '../../../test/support/harness/turns.ts';
import { ManualClock } from '../../base/clock.ts';
import { silentLog } from '../../base/log.ts';
import { openBroker } from '../../core/broker.ts';
import { MemoryJournal } from '../../journal/memory/index.ts';
import { History } from './history.ts';
import { LOCAL_PLACEMENT } from '../../core/ports/placement.ts';

it('topics that never repeat do not pile up, and one that is still used keeps its history', async () => {
  const clock = new ManualClock();
  const broker = await openBroker({ journal: new MemoryJournal(), clock, log: silentLog });
  onTestFinished(() => broker.close());
  let published: string[] = [];
  const takePublishCounts = () => published.map((id) => ({ kind: 'mqtt-topic', id, count: 5 }));
  const history = new History({
    placement: LOCAL_PLACEMENT,
    broker,
    connectors: [],
    routes: { takePublishCounts },
    clock,
    log: silentLog,
  });
  await history.start();
  for (let round = 0; round < 6; round++) {
    published = Array.from({ length: 4000 }, (_, index) => `orders/${round}/${index}`);
    if (round % 2 === 0) published.unshift('steady');
    clock.advance(5000);
    await quietTurns(3);
  }
  const rates = (topic: string) => history.pointsOf(`mqtt-topic:${topic}`).map(({ inRate }) => inRate);
  expect(rates('steady')).toEqual([0, 1, 0, 1, 0, 1, 0]);
  expect(rates('orders/5/0')).toEqual([0, 0, 0, 0, 0, 0, 1]);
  expect(rates('orders/0/0')).toEqual([0, 0, 0, 0, 0, 0, 0]);
});
