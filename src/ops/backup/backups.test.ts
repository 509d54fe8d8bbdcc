import { describe, expect, it } from 'vitest';
import { MemoryNodes } from '../../../test/support/cluster/memory-nodes.ts';
import { ManualClock } from '../../base/clock.ts';
import { SystemIds } from '../../base/ids.ts';
import { silentLog } from '../../base/log.ts';
import { nextTurn } from '../../base/turn.ts';
import { openBroker } from '../../core/broker.ts';
import { channelName } from '../../core/channel-name.ts';
import { MemoryJournal } from '../../journal/memory/memory-journal.ts';
import { Backups } from './backups.ts';

/** Two partitions: 0 on the node that is asked, and 1 on a node whose snapshot step waits for `beforeTake`. */
async function twoNodes(beforeTake: () => Promise<void>, ledByOther = 1) {
  const clock = new ManualClock();
  const node = async (number: number) => {
    const broker = await openBroker({ journal: new MemoryJournal(), clock, log: silentLog });
    const backups = new Backups(clock, new SystemIds());
    backups.sources = { led: () => [{ number, broker }], partitionCount: () => 2 };
    return { broker, backups };
  };
  const [here, there] = [await node(0), await node(ledByOther)];
  const nodes = new MemoryNodes();
  nodes.beforeRequest = (_node, _service, body) =>
    body.includes('"step":"take"') ? beforeTake() : undefined;
  here.backups.join(nodes.join('here'));
  there.backups.join(nodes.join('there'));
  return { clock, ...here };
}

describe("a cluster's backup", () => {
  it('confirms nothing after a snapshot until every partition has taken its own', async () => {
    const [asked, allowed] = [Promise.withResolvers<undefined>(), Promise.withResolvers<undefined>()];
    const { backups, broker } = await twoNodes(() => {
      asked.resolve(undefined);
      return allowed.promise;
    });
    const opening = backups.open();
    await asked.promise;
    await nextTurn();
    const order: string[] = [];
    const sent = broker
      .send([{ channel: channelName('q'), body: Buffer.from('x') }], { form: 'send', createMissing: true })
      .then(() => order.push('confirmed'));
    await nextTurn();
    order.push('last snapshot');
    allowed.resolve(undefined);
    expect((await opening).partitions.map(({ node }) => node)).toEqual(['here', 'there']);
    await sent;
    expect(order).toEqual(['last snapshot', 'confirmed']);
  });

  it('starts again when a node is so slow that the others had to go on', async () => {
    let attempts = 0;
    const { backups, clock } = await twoNodes(async () => {
      await nextTurn();
      if (++attempts < 3) clock.advance(100);
    });
    await backups.open();
    expect(attempts).toBe(3);
  });

  it('fails when a partition has no leader', async () => {
    const { backups } = await twoNodes(() => Promise.resolve(), 0);
    await expect(backups.open()).rejects.toThrow('Its leader is changing');
  });
});
