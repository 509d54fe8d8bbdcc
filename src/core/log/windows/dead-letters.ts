// Stores the dead letters of a window. One journal entry holds them and finishes their offsets, so each is stored exactly once.
import { Slice } from '../../../base/slices.ts';
import type { OutgoingMessage, WindowHooks } from '../../message.ts';
import type { Admission } from '../../queue/enqueue/admission.ts';
import { sizeOf } from '../../queue/enqueue/batch-size.ts';
import { FORMS } from '../../queue/enqueue/forms.ts';
import type { EntryWriter } from '../../records/entry-writer.ts';
import type { DeadLetterTarget, GiveUpCause, WindowEvent, WindowRun } from '../../window-types.ts';
import type { Appends } from '../appends.ts';
import { readPage } from '../batches/batch-reads.ts';
import type { BatchLog } from '../event-log.ts';
import type { LogSource } from '../event-reads.ts';
import { awaitsDeadLetter, countOffsets, cutRuns, doneRun, type Window } from './window.ts';

/** What is read for one entry. */
const STEP = { offsets: 1_000, bytes: 2 ** 20 };

export interface DeadLetterParts extends LogSource {
  readonly appends: Pick<Appends, 'prepare'>;
  readonly admission: Admission;
  /** The dead letters since the start, for each log that has had a window. */
  readonly deadLetterCounts: Map<string, number>;
}

export interface DeadLetterSource {
  readonly log: BatchLog;
  readonly name: string;
  readonly state: Window;
  readonly hooks: WindowHooks;
  readonly isClosed: boolean;
  /** `write` into the deferred batch, and `apply`. */
  change(runs: readonly WindowRun[]): void;
  write(w: EntryWriter, runs: readonly WindowRun[]): void;
  apply(runs: readonly WindowRun[]): void;
  report(events: () => readonly WindowEvent[]): void;
}

export async function storeDeadLetters(parts: DeadLetterParts, source: DeadLetterSource): Promise<void> {
  const { core } = parts;
  const { log, name, state, hooks } = source;
  const slice = new Slice();
  for (;;) {
    const first = state.runs.find(awaitsDeadLetter)?.first;
    if (first === undefined) return;
    if (isOverQuota(parts, source)) return;
    const before = state.within(first, first + STEP.offsets).findLast(awaitsDeadLetter)?.end ?? first;
    const request = { channel: log.name, offset: first, before, maxBytes: STEP.bytes };
    const page = await readPage(parts, log, { ...request, atLeastOne: true, committedOnly: false });
    await hooks.reported(log.name);
    // Yield if the time slice is spent, perhaps by the settlement that gave up these records.
    if (slice.isSpent()) await slice.next();
    // Stop while the catalog is outdated, because it may lack the target.
    if (source.isClosed || !core.leadership.held || core.peerPartitions?.isStale?.() === true) return;
    const end = Math.min(before, Math.max(page.next, page.offsets.start));
    const target = hooks.deadLetterTarget(log.name, name);
    const runs = state.within(first, end).filter(awaitsDeadLetter);
    if ('log' in target) {
      const made = hooks.deadLetters({
        log: log.name,
        window: name,
        target: target.log,
        runs,
        batches: page.batches,
      });
      await transfer(parts, source, cutRuns(runs, first, made.end), made.messages);
    } else {
      core.events.countDropsIn(core.events.placeOf(log, 'log'), 'target-missing', countOffsets(runs));
      source.change(runs.map(doneRun));
      source.report(() => runs.map((run) => describeDeadLetter(run, target)));
    }
    await slice.next();
  }
}

/** Asked before the records are read, because the window's timer tries again until the quota has room. */
function isOverQuota({ admission }: DeadLetterParts, { log, name, hooks }: DeadLetterSource): boolean {
  const target = hooks.deadLetterTarget(log.name, name);
  return (
    'log' in target &&
    admission.quotaRefusal(FORMS['window-dead-letter'], [{ channel: target.log }]) !== undefined
  );
}

function describeDeadLetter(
  { first, end, deliveries, state }: WindowRun,
  target: DeadLetterTarget,
): WindowEvent {
  return { first, end, deliveries, kind: 'dead-letter', cause: state as GiveUpCause, target };
}

function describeStored(runs: readonly WindowRun[], messages: readonly OutgoingMessage[]): WindowEvent[] {
  const { channel } = messages[0] as OutgoingMessage;
  const ids = messages.map(({ provenance }) => provenance?.parentId ?? '');
  return runs.map((run) => ({
    ...describeDeadLetter(run, { log: channel }),
    ids: ids.splice(0, run.end - run.first),
  }));
}

/** The offsets are finished only when the entry is durable. Dead letters for another partition go into its outbox. */
function transfer(
  { core: { pipeline }, appends, admission, deadLetterCounts }: DeadLetterParts,
  source: DeadLetterSource,
  runs: readonly WindowRun[],
  messages: readonly OutgoingMessage[],
): Promise<void> {
  const admitted = admission.admit(FORMS['window-dead-letter'], sizeOf(messages), messages, undefined);
  const events = appends.prepare(messages, admitted);
  const finished = runs.map(doneRun);
  const acks = { durable: true, write: (w: EntryWriter) => source.write(w, finished) };
  // The entry must follow the record that gave these offsets up.
  pipeline.flushDeferred();
  pipeline.main.begin(events.bytes);
  acks.write(pipeline.main);
  events.write();
  return new Promise((resolve, reject) => {
    const position = pipeline.append(pipeline.main, true, {
      position: -1,
      size: messages.length,
      slots: events.slots,
      acks,
      commit() {
        source.apply(finished);
        const count = deadLetterCounts.get(source.log.name);
        if (count !== undefined) deadLetterCounts.set(source.log.name, count + messages.length);
        source.report(() => describeStored(runs, messages));
        events.commit();
        resolve();
      },
      lose(error) {
        events.lose(error);
        reject(error);
      },
    });
    events.place(position);
  });
}
