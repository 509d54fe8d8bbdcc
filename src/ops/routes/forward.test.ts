import { expect, it } from 'vitest';
import { ManualClock } from '../../base/clock.ts';
import { silentLog } from '../../base/log.ts';
import { openBroker } from '../../core/broker.ts';
import { channelName } from '../../core/channel-name.ts';
import { BrokerError, TooLarge } from '../../core/errors.ts';
import { createMemoryJournal } from '../../journal/memory/index.ts';
import { isPermanent } from './forward.ts';

it('gives up on a message that the core finds too large, however the error is worded', async () => {
  const broker = await openBroker({
    journal: createMemoryJournal(),
    clock: new ManualClock(),
    log: silentLog,
    limits: { messageBytesMax: 100 },
  });
  const sent = broker.send([{ channel: channelName('q'), body: Buffer.alloc(200) }], {
    form: 'send',
    createMissing: true,
  });
  const { kind, errorCode } = BrokerError.from(await sent.catch((caught: unknown) => caught));
  await broker.close();
  expect(isPermanent(new BrokerError(kind, 'Reworded', { errorCode }))).toBe(true);
});

it.each([
  new BrokerError('limit', "Queue 'Message is too large' is full"),
  new TooLarge('Batch is too large'),
])('retries after another limit: $message', (error) => {
  expect(isPermanent(error)).toBe(false);
});
