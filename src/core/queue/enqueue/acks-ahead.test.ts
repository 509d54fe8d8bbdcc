import { expect, it } from 'vitest';
import { ManualClock } from '../../../base/clock.ts';
import { silentLog } from '../../../base/log.ts';
import { createMemoryJournal } from '../../../journal/memory/index.ts';
import { openBroker } from '../../broker.ts';
import { channelName } from '../../channel-name.ts';

// A crash may lose a delivery's record. The next delivery then has the same number, and the old token is valid again.
it('a token that is stale when its send is written acknowledges nothing when that send is durable', async () => {
  const journal = createMemoryJournal({});
  const broker = await openBroker({ journal, clock: new ManualClock(), log: silentLog });
  const [channel, other] = [channelName('from'), channelName('to')];
  const body = Buffer.from('m');
  await broker.send([{ channel, body }], { form: 'send', createMissing: true });
  const acks = [{ channel, sequence: 1, attempt: 1 }];
  const sent = broker.send([{ channel: other, body }], {
    form: 'transaction',
    allOrNothing: true,
    createMissing: true,
    acks,
  });
  const taken = broker.receive({ channel, max: 1, waitMs: 0, dispatchMode: { kind: 'lease', leaseMs: 0 } });
  expect(await taken).toMatchObject(acks);
  await sent;
  expect(broker.queueStats(channel)).toMatchObject({ inFlight: 1, acknowledged: 0 });
  await broker.close();
});
