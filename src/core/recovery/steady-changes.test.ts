import { expect, it } from 'vitest';
import { ManualClock } from '../../base/clock.ts';
import { silentLog } from '../../base/log.ts';
import { createMemoryJournal } from '../../journal/memory/index.ts';
import { openBroker } from '../broker.ts';

const ROUNDS = 100;

it.each(['checkpoint', 'snapshot'])(
  'takes a %s while registry changes follow each other without a gap',
  async (kind) => {
    const broker = await openBroker({
      journal: createMemoryJournal(),
      clock: new ManualClock(),
      log: silentLog,
    });
    // Changes of one key need a round each.
    const changes = Array.from({ length: ROUNDS }, (_, i) =>
      broker.change([{ do: 'put', kind: 'thing', key: 'a', value: i + 1 }]),
    );
    await changes[0];
    await Promise.resolve();
    const snapshot = broker.snapshot();
    await (kind === 'snapshot' ? snapshot.take() : broker.checkpoint());
    expect(broker.stats().checkpoints).toBe(kind === 'snapshot' ? 0 : 1);
    expect(broker.registry.get('thing', 'a')?.value).toBeLessThan(ROUNDS / 2);
    await Promise.all(changes);
    expect(broker.registry.get('thing', 'a')?.value).toBe(ROUNDS);
    snapshot.close();
    await broker.close();
  },
);
