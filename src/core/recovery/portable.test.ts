import { Readable } from 'node:stream';
import { expect, it } from 'vitest';
import { StoppedJournals } from '../../../test/support/core/stopped-journals.ts';
import { channelName } from '../channel-name.ts';
import { CONTROLLER } from '../ports/peer-partitions.ts';
import { importState, type PortableItem } from './portable.ts';

const channel = channelName('q');
const UNFINISHED = /import into this store did not finish/;

async function exported(): Promise<readonly PortableItem[]> {
  const source = new StoppedJournals(1);
  await source.serve(CONTROLLER, async (broker) => {
    await broker.change([{ do: 'create-queue', channel }]);
    await broker.send(
      ['a', 'b'].map((text) => ({ channel, body: Buffer.alloc(1 << 20, text) })),
      { form: 'send' },
    );
  });
  return source.export();
}

it('refuses to serve or export a store whose import was interrupted, until it is imported again', async () => {
  const items = await exported();
  for (let count = 0; count < items.length; count++) {
    const store = new StoppedJournals(1);
    const interrupted = async function* (): AsyncGenerator<PortableItem> {
      yield* Readable.from(items.slice(0, count));
      throw new Error('interrupted');
    };
    const parts = { journal: await store.open(CONTROLLER), clock: store.time, log: store.log };
    await expect(importState(parts, interrupted())).rejects.toThrow('interrupted');
    await expect(store.serve(CONTROLLER, () => Promise.resolve())).rejects.toThrow(UNFINISHED);
    await expect(store.export()).rejects.toThrow(UNFINISHED);
    await store.import(items);
    const read = await store.serve(CONTROLLER, (broker) => broker.peek(channel, 3));
    expect(read.map(({ message }) => String.fromCharCode(message.body[0]!))).toEqual(['a', 'b']);
  }
});

it("refuses the controller partition of a cluster's interrupted import", async () => {
  const cluster = new StoppedJournals(3);
  await expect(cluster.import((await exported()).slice(0, -1))).rejects.toThrow('incomplete');
  await expect(cluster.state(CONTROLLER)).rejects.toThrow(UNFINISHED);
});
