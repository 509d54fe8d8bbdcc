import { expect, it } from 'vitest';
import { startServer } from '../../support/broker/server.ts';
import { createMemoryJournal } from '../../../src/journal/memory/index.ts';
import { channelName } from '../../../src/core/channel-name.ts';

const MIB = 2 ** 20;

it.each([5, 20])('takes small sends, and no large ones, while %i MiB wait for the disk', async (waiting) => {
  const journal = createMemoryJournal();
  const server = await startServer({ connectors: ['native'], journal, limits: { backlogBytesMax: 8 * MIB } });
  const send = (bytes: number) =>
    server.broker.send([{ channel: channelName('q'), body: Buffer.alloc(bytes) }], {
      form: 'send',
      createMissing: true,
    });
  await send(1);
  journal.faults.holdCommits = true;
  const taken = [send(waiting * MIB), send(100)];
  await expect(send(MIB)).rejects.toMatchObject({ kind: 'unavailable' });
  expect(server.broker.resourceAlarms()).toEqual([]);
  journal.faults.holdCommits = false;
  journal.commit();
  expect(await Promise.all(taken)).toMatchObject([[{ ok: true }], [{ ok: true }]]);
  await server.stop();
});
