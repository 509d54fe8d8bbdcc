import { describe, expect, it } from 'vitest';
import { finish } from '../../../test/support/harness/finish.ts';
import { randomFrom } from '../../../test/support/harness/random.ts';
import { SimulatedConnection, SimulatedStream } from '../../../test/support/simulated/stream.ts';
import { ManualClock } from '../../base/clock.ts';
import { readContents, type Asked } from './contents.ts';
import { encodeFencingRecord } from './fencing-records.ts';
import { journalNames } from './names.ts';

const names = journalNames('sim', 0);

/** A journal with two fencing records, of which the stream's leader has lost those in `holes`. */
function damaged(holes: readonly number[]) {
  const clock = new ManualClock();
  const log = new SimulatedStream();
  log.isReplicated = true;
  log.wrongOneLeads = true;
  for (const leaderEpoch of [1, 2])
    log.offer(names.fencingRecord, encodeFencingRecord({ extentBytes: 4096, leaderEpoch, before: 0 }), {});
  for (const seq of holes) log.holes.add(seq);
  const connect = (stream: SimulatedStream) =>
    new SimulatedConnection({ stream, clock, random: randomFrom(1) });
  const streams = { names, stream: connect(log), checkpoints: connect(new SimulatedStream()) };
  return { ...streams, read: (asked: Asked) => finish(clock, readContents(streams, asked)) };
}

describe("a journal whose stream's leader is damaged", () => {
  it('is not taken for empty', async () => {
    expect(await damaged([1, 2]).read('leaders')).toMatchObject({
      journal: { isEmpty: false },
      leaderEpoch: 2,
    });
  });

  it('shows its newest fencing record when the replicas are asked', async () => {
    expect(await damaged([2]).read('replicas')).toMatchObject({ leaderEpoch: 2 });
  });

  it('is unavailable, not stale, while that server ends before the others', async () => {
    const { stream, read } = damaged([2]);
    stream.lastSeq = () => Promise.resolve(1);
    await expect(read('replicas')).rejects.toMatchObject({ kind: 'unavailable' });
  });
});
