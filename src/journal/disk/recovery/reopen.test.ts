import { expect, it, onTestFinished } from 'vitest';
import { temporaryFolder } from '../../../../test/support/harness/folder.ts';
import { SystemClock } from '../../../base/clock.ts';
import { silentLog } from '../../../base/log.ts';
import { openBroker, type OpenBroker } from '../../../core/broker.ts';
import { channelName } from '../../../core/channel-name.ts';
import { CHUNK_SLOTS } from '../../../core/queue/state/message-table.ts';
import { openDiskJournal } from '../index.ts';
import { CHUNK_BYTES } from '../read/read-ahead.ts';

const channel = channelName('q');

function store(checkpoints: boolean): () => Promise<OpenBroker> {
  const folder = temporaryFolder();
  onTestFinished(() => folder.remove());
  const parts = { clock: new SystemClock(), log: silentLog };
  return async () => {
    const journal = await openDiskJournal({ directory: folder.path, ...parts });
    return openBroker({ journal, ...parts, lastCheckpoint: () => checkpoints });
  };
}

async function take(broker: OpenBroker, max: number): Promise<Buffer[]> {
  const taken = await broker.receive({ channel, max, waitMs: 0, dispatchMode: { kind: 'auto' } });
  return taken.map(({ message }) => Buffer.from(message.body));
}

it("a message table that uses its checkpoint's buffer can be changed and checkpointed again", async () => {
  const open = store(true);
  let [sent, taken] = [0, 0];
  for (let life = 0; life < 3; life++) {
    const broker = await open();
    for (let batch = 0; batch < 9; batch++) {
      const messages = Array.from({ length: CHUNK_SLOTS / 4 }, () => ({
        channel,
        body: Buffer.from(String(sent++)),
      }));
      await broker.send(messages, { form: 'send', createMissing: true });
    }
    const bodies = await take(broker, life < 2 ? 1000 : sent);
    await broker.close();
    expect(bodies.findIndex((body) => String(body) !== String(taken++))).toBe(-1);
  }
  expect(taken).toBe(sent);
});

it('entries are replayed correctly wherever the read-ahead chunks split them', async () => {
  const open = store(false);
  const shares = [0.97, 0.04, 0.5, 0.6, 0.001, 1.3, 0.98, 0.99, 0.001];
  const bodies = shares.map((share, i) => Buffer.alloc(Math.round(share * CHUNK_BYTES), i));
  const first = await open();
  for (const body of bodies) await first.send([{ channel, body }], { form: 'send', createMissing: true });
  await first.close();
  const again = await open();
  const found = await take(again, 100);
  await again.close();
  expect(bodies.map((body, i) => found[i]?.equals(body))).toEqual(shares.map(() => true));
});
