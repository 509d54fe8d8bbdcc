import { describe, expect, it } from 'vitest';
import { finish } from '../../../test/support/finish.js';
import { randomFrom } from '../../../test/support/random.js';
import { SimulatedConnection, SimulatedStream } from '../../../test/support/simulated-stream.js';
import { ManualClock } from '../../base/clock.js';
import { silentLog } from '../../base/log.js';
import { GROUP_HEADER_BYTES, GroupKind, readGroup, stampGroup } from './group.js';
import { markMessage, renewMark, writeMark, type MarkOptions } from './marks.js';
import { journalNames } from './names.js';
import type { Expected, StoredMessage } from './stream.js';

const EXTENT_BYTES = 4096;
const names = journalNames('x', 0);

const mark = (claim: number, before: number) => ({
  subject: names.mark,
  payload: markMessage({ extentBytes: EXTENT_BYTES, claim, before }),
});

function entries() {
  const payload = Buffer.alloc(GROUP_HEADER_BYTES);
  stampGroup(payload, { kind: GroupKind.entries, extentBytes: EXTENT_BYTES, epoch: 1, start: 0, prev: 0 });
  return { subject: names.extent(0), payload };
}

type Message = Omit<StoredMessage, 'seq'>;

/** A stream whose leader alone has `wrong` in the place of the last message. */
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
  const options: MarkOptions = { stream: connection, names, clock, log: silentLog };
  const begin = (claim: number) => finish(clock, writeMark(options, claim, { isOver: false }));
  const renew = (before: number, storedSeq = before) =>
    finish(clock, renewMark(options, { extentBytes: EXTENT_BYTES, claim: 1, prev: 0, before, storedSeq }));
  return { begin, renew, expected };
}

describe('with a leader whose replica differs, an owner that begins', () => {
  it('neither names a mark that the leader alone has, nor yields to its claim', async () => {
    const { payload } = await ledByWrongOne([mark(1, 0), entries()], mark(9, 1)).begin(2);
    expect(readGroup(payload)).toMatchObject({ epoch: 0, claim: 2 });
  });

  it('does not expect that there is no mark, which the other replicas would refuse', async () => {
    const { begin, expected } = ledByWrongOne([entries(), mark(1, 0)], entries());
    expect(await begin(2)).toMatchObject({ epoch: 3, extentBytes: EXTENT_BYTES });
    expect(expected).toEqual([{}]);
  });
});

describe('with a leader whose replica differs, an owner that writes another mark', () => {
  it("finds its successor's, though the leader lets it in", async () => {
    const { renew } = ledByWrongOne([mark(1, 0), mark(2, 1)], entries());
    expect(await renew(1)).toEqual({ seq: 2, isOwn: false });
  });

  it('does not take one for its own that the leader alone has', async () => {
    const own = markMessage({ extentBytes: EXTENT_BYTES, claim: 1, before: 1, prev: 0 });
    const { renew } = ledByWrongOne([mark(1, 0), entries()], { subject: names.mark, payload: own });
    expect(await renew(1)).toEqual({ seq: 2, isOwn: false });
  });

  it('hears that the leader lacks its last one', async () => {
    const { renew } = ledByWrongOne([mark(1, 0), mark(1, 1)], entries());
    expect(await renew(2)).toBe('unseen');
  });
});
