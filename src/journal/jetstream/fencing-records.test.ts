import { describe, expect, it } from 'vitest';
import { finish } from '../../../test/support/harness/finish.ts';
import { randomFrom } from '../../../test/support/harness/random.ts';
import { SimulatedConnection, SimulatedStream } from '../../../test/support/simulated/stream.ts';
import { ManualClock } from '../../base/clock.ts';
import { silentLog } from '../../base/log.ts';
import { GROUP_HEADER_BYTES, GroupKind, readGroup, stampGroup } from './group.ts';
import {
  encodeFencingRecord,
  renewFencingRecord,
  writeFencingRecord,
  type FencingOptions,
} from './fencing-records.ts';
import { journalNames } from './names.ts';
import type { Expected, StoredMessage } from './stream.ts';

const EXTENT_BYTES = 4096;
const names = journalNames('x', 0);

const fencingRecord = (leaderEpoch: number, before: number) => ({
  subject: names.fencingRecord,
  payload: encodeFencingRecord({ extentBytes: EXTENT_BYTES, leaderEpoch, before }),
});

function entries() {
  const payload = Buffer.alloc(GROUP_HEADER_BYTES);
  stampGroup(payload, { kind: GroupKind.entries, extentBytes: EXTENT_BYTES, epoch: 1, start: 0, prev: 0 });
  return { subject: names.extent(0), payload };
}

type Message = Omit<StoredMessage, 'seq'>;

/** Sets up a stream whose leader, alone among the replicas, has `wrong` in place of the last message. */
function ledByWrongOne(stored: readonly Message[], wrong: Message) {
  const [clock, stream] = [new ManualClock(), new SimulatedStream()];
  for (const { subject, payload } of stored) stream.offer(subject, payload, {});
  stream.isOld = stream.wrongOneLeads = true;
  stream.wrong.set(stored.length, { seq: stored.length, ...wrong });
  const connection = new SimulatedConnection({ stream, clock, random: randomFrom(1) });
  const expected: Expected[] = [];
  const publish = connection.publish.bind(connection);
  connection.publish = (subject, payload, one) => {
    expected.push(one);
    return publish(subject, payload, one);
  };
  const options: FencingOptions = { stream: connection, names, clock, log: silentLog };
  const begin = (leaderEpoch: number) =>
    finish(clock, writeFencingRecord(options, leaderEpoch, { isOver: false }));
  const renew = (before: number, storedSeq = before) =>
    finish(
      clock,
      renewFencingRecord(options, { extentBytes: EXTENT_BYTES, leaderEpoch: 1, prev: 0, before, storedSeq }),
    );
  return { begin, renew, expected };
}

describe("a new leader's fencing record, when the stream's leader has diverged", () => {
  it("ignores a fencing record that only the stream's leader has, even one with a newer epoch", async () => {
    const { payload } = await ledByWrongOne([fencingRecord(1, 0), entries()], fencingRecord(9, 1)).begin(2);
    expect(readGroup(payload)).toMatchObject({ epoch: 0, leaderEpoch: 2 });
  });

  it('does not expect an empty subject, which the other replicas would reject', async () => {
    const { begin, expected } = ledByWrongOne([entries(), fencingRecord(1, 0)], entries());
    expect(await begin(2)).toMatchObject({ epoch: 3, extentBytes: EXTENT_BYTES });
    expect(expected).toEqual([{}]);
  });
});

describe("a leader's further fencing record, when the stream's leader has diverged", () => {
  it("yields to the successor's record even though it was accepted", async () => {
    const { renew } = ledByWrongOne([fencingRecord(1, 0), fencingRecord(2, 1)], entries());
    expect(await renew(1)).toEqual({ seq: 2, isOwn: false });
  });

  it("is not confirmed by a copy that only the stream's leader has", async () => {
    const own = encodeFencingRecord({ extentBytes: EXTENT_BYTES, leaderEpoch: 1, before: 1, prev: 0 });
    const { renew } = ledByWrongOne([fencingRecord(1, 0), entries()], {
      subject: names.fencingRecord,
      payload: own,
    });
    expect(await renew(1)).toEqual({ seq: 2, isOwn: false });
  });

  it("reports that the stream's leader lacks the previous record", async () => {
    const { renew } = ledByWrongOne([fencingRecord(1, 0), fencingRecord(1, 1)], entries());
    expect(await renew(2)).toBe('unseen');
  });
});
