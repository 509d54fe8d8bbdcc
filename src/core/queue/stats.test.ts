import { expect, it } from 'vitest';
import { ManualClock } from '../../base/clock.js';
import { silentLog } from '../../base/log.js';
import { MemoryJournal } from '../../journal/memory/index.js';
import { openBroker } from '../broker.js';
import { channelName } from '../channel-name.js';

it.each([3, 100])(
  'the first sequence is the lowest that is ready in any of %i message groups',
  async (count) => {
    const broker = await openBroker({
      journal: new MemoryJournal(),
      clock: new ManualClock(),
      log: silentLog,
    });
    const channel = channelName('q');
    await broker.change([{ do: 'create-queue', channel, settings: { subChannelMarks: ['.g.'] } }]);
    await broker.send(
      Array.from({ length: count }, (_, i) => ({ channel: channelName(`q.g.${i}`), body: Buffer.from('x') })),
    );
    await broker.receive({
      channel: channelName('q.g.0'),
      max: 1,
      waitMs: 0,
      dispatchMode: { kind: 'lease', leaseMs: 1000 },
    });
    expect({ ...broker.queueStats(channel) }).toMatchObject({ firstSequence: 2, lastSequence: count });
  },
);
