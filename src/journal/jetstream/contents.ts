// Examines and repairs a partition's two streams from outside, while no journal is open on them. See docs/adr/0072.
import type { Clock } from '../../base/clock.ts';
import { BrokerError } from '../../core/errors.ts';
import type { Head } from './checkpoints.ts';
import { GroupKind, readGroup } from './group.ts';
import type { JournalIdentity } from './identity.ts';
import type { JournalNames } from './names.ts';
import { readRange } from './range.ts';
import type { FencedStream, StoredMessage } from './stream.ts';
import { firstFrom, lastOnAnyReplica } from './survey.ts';

interface JournalStreams {
  readonly stream: FencedStream;
  readonly checkpoints: FencedStream;
  readonly names: JournalNames;
}

export interface StreamContents {
  readonly lastSeq: number;
  readonly isEmpty: boolean;
  /** The cluster whose leader wrote to it last. Releases before 0.5.0 name none. */
  readonly cluster: number | undefined;
}

export interface JournalContents {
  readonly journal: StreamContents;
  readonly checkpoints: StreamContents;
  /** From the head of the checkpoints. */
  readonly identity: JournalIdentity | undefined;
  /** The sequence that the journal had reached, according to its checkpoints. */
  readonly checkpointedSeq: number;
  /** The epoch of the last leadership. */
  readonly leaderEpoch: number;
}

/** Whom a read asks. The leaders of the streams are cheap to ask, but one with a damaged replica shows too little. */
export type Asked = 'leaders' | 'replicas';

/** Writes nothing, and may run beside a leader. */
export async function readContents(
  { stream, checkpoints, names }: JournalStreams,
  asked: Asked,
): Promise<JournalContents> {
  // In this order, the journal is never older than its checkpoints.
  const { last: lastHead, ...ofCheckpoints } = await readEnd(checkpoints, names.head, asked);
  const { last: lastRecord, ...ofJournal } = await readEnd(stream, names.fencingRecord, asked);
  const head = headOf(lastHead);
  const header = lastRecord && readGroup(lastRecord.payload);
  const record = header?.kind === GroupKind.fencingRecord ? header : undefined;
  return {
    journal: { ...ofJournal, cluster: record?.start === 0 ? undefined : record?.start },
    checkpoints: { ...ofCheckpoints, cluster: head.identity?.cluster },
    identity: head.identity,
    checkpointedSeq: Math.max(head.writer, ...head.known.map(({ replay }) => replay.seq - 1)),
    leaderEpoch: record?.leaderEpoch ?? 0,
  };
}

async function readEnd(
  stream: FencedStream,
  subject: string,
  asked: Asked,
): Promise<Omit<StreamContents, 'cluster'> & { readonly last: StoredMessage | undefined }> {
  const [shown, shownSeq] = await Promise.all([stream.last(subject), stream.lastSeq()]);
  if (asked === 'leaders' && (shown !== undefined || shownSeq === 0))
    return { last: shown, lastSeq: shownSeq, isEmpty: shown === undefined };
  const [last, later] = await Promise.all([
    lastOnAnyReplica(stream, subject, shown),
    firstFrom(stream, shownSeq + 1),
  ]);
  const lastSeq = later === undefined ? shownSeq : await stream.lastSeq();
  // This is no loss, but that server would give out sequences that are taken.
  if (later !== undefined && lastSeq < later.seq)
    throw new BrokerError(
      'unavailable',
      `The NATS server that leads the stream of ${subject} is missing messages that other replicas have. If this lasts, stop that server`,
    );
  const isEmpty = last === undefined && (lastSeq === 0 || (await firstFrom(stream, 1)) === undefined);
  return { last, lastSeq, isEmpty };
}

function headOf(message: StoredMessage | undefined): Head {
  return message === undefined
    ? { writer: 0, known: [] }
    : (JSON.parse(Buffer.from(message.payload).toString()) as Head);
}

/**
 * Makes the streams fit each other again. It keeps the newest state that can still be replayed, and empties both if there is none or
 * `keepsData` is false. Returns whether a state was kept.
 */
export async function salvage(
  streams: JournalStreams,
  { identity, keepsData, clock }: { identity: JournalIdentity; keepsData: boolean; clock: Clock },
): Promise<boolean> {
  const { stream, checkpoints, names } = streams;
  const known = keepsData ? await usableCheckpoints(streams, clock) : undefined;
  if (known === undefined) {
    await stream.purge(names.all);
    await checkpoints.purge(names.allCheckpoints);
  }
  const head: Head = { writer: 0, known: known ?? [], identity };
  await checkpoints.publish(names.head, Buffer.from(JSON.stringify(head)), {});
  return known !== undefined;
}

/** The checkpoint after which the journal has no gap, none if the journal has no gap at all, and otherwise undefined. */
async function usableCheckpoints(
  { stream, checkpoints, names }: JournalStreams,
  clock: Clock,
): Promise<Head['known'] | undefined> {
  const { lastSeq: to, isEmpty } = await readEnd(stream, names.fencingRecord, 'replicas');
  if (isEmpty) return undefined;
  const isCompleteFrom = async (from: number): Promise<boolean> => {
    let count = 0;
    await readRange({ stream, clock }, { from, to }, () => {
      count++;
    });
    return count === to + 1 - from;
  };
  const { last: lastHead } = await readEnd(checkpoints, names.head, 'replicas');
  for (const manifest of headOf(lastHead).known.toReversed())
    if (await isCompleteFrom(manifest.replay.seq)) return [manifest];
  return (await isCompleteFrom(1)) ? [] : undefined;
}
