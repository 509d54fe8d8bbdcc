/* The intended differences of share groups. The clients' own books add the facts by which each is told from a fault. */
import type { Difference, Outcome } from '../../suite.ts';
import { differingObservers } from '../../views.ts';
import { adopting, partsAt } from '../matching.ts';
import type { Step } from '../steps.ts';
import { LOW_LIMIT } from './books.ts';

/** A line of `describeOffsets`. */
function parseOffsets(line: string) {
  const [, start, lag, unfinished, facts = ''] =
    /^ok, start (\S+), lag (\S+), (\d+) unfinished(.*)/.exec(line) ?? [];
  return { start: Number(start), lag: Number(lag), unfinished: Number(unfinished), facts };
}

type Offsets = ReturnType<typeof parseOffsets>;

function adoptingOffsets(matches: (kafka: Offsets, polymq: Offsets) => boolean) {
  return adopting((kafka, polymq) => matches(parseOffsets(kafka), parseOffsets(polymq)));
}

/** Whether the first record of a partition that only one broker has delivered is such a one. */
function partsAtRecord(
  outcome: Outcome<Step>,
  matches: (record: { at: string; offset: number; isKafkas: boolean }) => boolean,
): boolean {
  return differingObservers(outcome).some((observer) => {
    const at = /^m\d from (\w+)$/.exec(observer)?.[1];
    const kafka = outcome.reference[observer] ?? [];
    const polymq = outcome.polymq[observer] ?? [];
    const [line] = [...kafka, ...polymq]
      .filter((one) => kafka.includes(one) !== polymq.includes(one))
      .sort((a, b) => parseInt(a) - parseInt(b));
    return (
      at !== undefined &&
      line !== undefined &&
      matches({ at, offset: parseInt(line), isKafkas: kafka.includes(line) })
    );
  });
}

/** Whether only Kafka has failed a fetch of a partition for which the books have this fact. */
function failsFetch({ reference, polymq }: Outcome<Step>, error: string, fact: string): boolean {
  return Object.entries(reference).some(
    ([observer, lines]) =>
      lines.includes(`fetch: ${error}`) &&
      !polymq[observer]?.some((line) => line.startsWith('fetch:')) &&
      reference[`facts of ${observer.split(' ').at(-1)}`]?.includes(fact),
  );
}

/** Whether only Polymq has delivered anything from a partition for which the books have this fact. */
function stalls({ reference, polymq }: Outcome<Step>, fact: string): boolean {
  return Object.keys(polymq).some((observer) => {
    const at = /^m\d from (\w+)$/.exec(observer)?.[1];
    return at !== undefined && !reference[observer]?.length && reference[`facts of ${at}`]?.includes(fact);
  });
}

/** Whether only Polymq has delivered a record that fits the window unless `taker` counts against it. */
function lacksRoom(outcome: Outcome<Step>, taker: string): boolean {
  const fact = new RegExp(`${taker} takes the room from (\\d+) to (\\d+)`);
  return partsAtRecord(outcome, ({ at, offset, isKafkas }) => {
    const [, from, to] = fact.exec(String(outcome.reference[`facts of ${at}`])) ?? [];
    return !isKafkas && offset >= Number(from) && offset < Number(to);
  });
}

/** Accepts other sizes of a poll's fetches, but not another total. */
function adoptingSizes(fact: string) {
  const totalOf = (line: string): number => Number(/^(\d+) in all, /.exec(line)?.[1]);
  return adopting((kafka, polymq) => kafka.includes(fact) && totalOf(kafka) === totalOf(polymq));
}

/** Polymq's copy in place of Kafka's tombstone, if the tombstones of consecutive offsets lead back to one that both have. */
function copyOfTombstone(line: string, kafka: readonly string[], polymq: readonly string[]): string {
  const [, partition, headers] = /^(d\d) null=null( __dlq.*)$/.exec(line) ?? [];
  if (headers === undefined) return line;
  let earlier = line;
  while (kafka.includes(earlier) && !polymq.includes(earlier))
    earlier = earlier.replace(/(?<=errors\.offset:')\d+/, (offset) => String(Number(offset) - 1));
  if (earlier === line || !kafka.includes(earlier)) return line;
  return polymq.find((one) => one.startsWith(`${partition} `) && one.endsWith(headers)) ?? line;
}

export const SHARE_DIFFERENCES: readonly Difference<Step>[] = [
  {
    name: 'start offset before the first acknowledgement',
    reason:
      'Kafka stores a start offset with the first acknowledgement, or when a partition is added. Polymq does with the first fetch.',
    documented: "A partition shows a start offset and a lag from the group's first fetch on",
    rewrite: adoptingOffsets((kafka, polymq) =>
      kafka.facts.includes('never fetched')
        ? kafka.start === 0 && polymq.start === -1
        : kafka.facts.includes('nothing acknowledged') &&
          kafka.start === -1 &&
          polymq.lag >= polymq.unfinished,
    ),
  },
  {
    name: 'start offset that is one acknowledgement behind',
    reason: 'Kafka stores the start offset from before each acknowledgement. The lag is the same.',
    documented: "Kafka's start offset is one acknowledgement behind",
    rewrite: adoptingOffsets(
      (kafka, polymq) => kafka.start >= 0 && kafka.start < polymq.start && kafka.lag === polymq.lag,
    ),
  },
  {
    name: 'lag of records that cannot be delivered',
    reason: 'Kafka counts deleted and skipped records until a later acknowledgement.',
    documented: 'its lag still counts records that were deleted or skipped since',
    rewrite: adoptingOffsets(
      (kafka, polymq) =>
        kafka.facts.includes('undeliverable records') &&
        kafka.start <= polymq.start &&
        kafka.lag > polymq.lag &&
        polymq.lag >= polymq.unfinished,
    ),
  },
  {
    name: 'lag behind a partly deleted aborted batch',
    reason: "Kafka subtracts the batch's deleted records too, so its lag can be negative.",
    documented: 'Its lag is too low if it has skipped an aborted batch that was partly deleted',
    page: 'test/compare/README.md',
    rewrite: adoptingOffsets((kafka, polymq) => {
      const skipped = [...kafka.facts.matchAll(/skipped (\d+) deleted/g)];
      const surplus = skipped.reduce((sum, [, count]) => sum + Number(count), 0);
      return (
        kafka.start >= 0 &&
        kafka.start <= polymq.start &&
        kafka.lag < polymq.lag &&
        kafka.lag + surplus >= polymq.lag
      );
    }),
  },
  {
    name: 'sizes of fetches after a byte limit',
    reason:
      'A broker may stop before a byte limit, and records that were acquired together are delivered again together.',
    documented: 'A fetch can end one batch earlier than in Kafka',
    rewrite: adoptingSizes('after a byte limit'),
  },
  {
    name: 'acknowledgement of a finished record',
    reason:
      "It changes nothing. Both pass over offsets before the start, but Kafka's start can stay behind at records that it has skipped.",
    documented: 'A further acknowledgement of a finished record can therefore succeed',
    rewrite: (outcome) =>
      adopting(
        (kafka, polymq, step) =>
          step.do === 'shareAckAny' &&
          kafka === 'acknowledge: INVALID_RECORD_STATE' &&
          polymq === 'acknowledge: ok' &&
          (outcome.polymq[`facts of ${step.at}`] ?? []).includes('finished, behind undeliverable records'),
      )(outcome),
  },
  {
    name: 'start that Kafka forgets',
    reason:
      'Kafka applies the reset policy again, and with `latest` it skips the records since the first fetch.',
    documented: 'Kafka chooses it again if all members disconnect before the first acknowledgement',
    explains: (outcome) =>
      partsAtRecord(outcome, ({ at, offset }) => {
        const [, first, second] =
          /started at (\d+), and again at (\d+)/.exec(String(outcome.reference[`facts of ${at}`])) ?? [];
        return (
          offset >= Math.min(Number(first), Number(second)) &&
          offset < Math.max(Number(first), Number(second))
        );
      }),
  },
  {
    name: 'by_duration without a recent record',
    reason: 'Neither chooses a start. An error makes a client fetch again at once.',
    documented: 'With `by_duration` and no record that is new enough, a fetch is empty',
    rewrite: ({ reference }) =>
      Object.fromEntries(
        Object.entries(reference).map(([observer, lines]) => [
          observer,
          reference[`facts of ${observer.split(' ').at(-1)}`]?.includes('no recent record')
            ? lines.filter((line) => line !== 'fetch: OFFSET_NOT_AVAILABLE')
            : lines,
        ]),
      ),
  },
  {
    name: 'start inside an aborted batch',
    reason: 'Kafka fails internally, after it has locked the records.',
    documented: 'A group can start inside an aborted batch',
    page: 'test/compare/README.md',
    explains: (outcome) => failsFetch(outcome, 'UNKNOWN_SERVER_ERROR', 'starts among aborted records'),
  },
  {
    name: 'full window that compaction has emptied',
    reason: 'Kafka fails internally if the next record lies beyond a full window.',
    documented: 'or go on after compaction has emptied a full window',
    page: 'test/compare/README.md',
    explains: (outcome) => failsFetch(outcome, 'UNKNOWN_SERVER_ERROR', 'compacted, with a small window'),
  },
  {
    name: 'window that spans compacted offsets',
    reason:
      'Kafka works out the room before it meets the gap, and so locks further batches beyond the limit.',
    documented: 'Behind a gap that compaction has left, Kafka can exceed `share.partition.max.record.locks`',
    page: 'test/compare/README.md',
    explains: (outcome) =>
      partsAtRecord(
        outcome,
        ({ at, offset, isKafkas }) =>
          isKafkas &&
          offset >= Number(/window ends at (\d+)/.exec(String(outcome.reference[`facts of ${at}`]))?.[1]),
      ),
  },
  {
    name: 'window that begins with compacted offsets',
    reason:
      "While a member holds earlier records, Kafka's start stays before the gap, which then counts against the limit.",
    documented: 'Kafka can also count such a gap before the first unfinished record against that limit',
    page: 'test/compare/README.md',
    explains: (outcome) => lacksRoom(outcome, 'a gap'),
  },
  {
    name: 'window behind a partly deleted batch',
    reason: "Kafka's start stays at the deleted records that it has acquired, so its window fills up.",
    documented: 'Those records can also keep its window from moving',
    page: 'test/compare/README.md',
    explains: (outcome) => lacksRoom(outcome, 'a partly deleted batch'),
  },
  {
    name: 'window behind a held deleted record',
    reason: "Until that lock ends, Kafka's start stays at the log's, so its window fills up.",
    documented: "A lock on a deleted record keeps Kafka's window from moving",
    page: 'test/compare/README.md',
    explains: (outcome) => lacksRoom(outcome, 'a held deleted record'),
  },
  {
    name: 'refused reset of a missing group',
    reason: 'A request that is refused must leave nothing behind.',
    documented: 'A reset whose partitions are all refused does not create its group',
    explains: (outcome) =>
      Object.values(outcome.polymq).some(([line]) => line === 'reset: ok, UNKNOWN_TOPIC_OR_PARTITION') &&
      partsAt(outcome, /^describe: ok, Empty/, /^describe: GROUP_ID_NOT_FOUND/),
  },
  {
    name: 'deleted record in a share fetch',
    reason: "Kafka delivers deleted records that share a batch with the partition's first one.",
    documented: 'A record that DeleteRecords has removed is not delivered',
    rewrite: (outcome) =>
      Object.fromEntries(
        Object.entries(adoptingSizes('after deleted records')(outcome)).filter(
          ([observer]) => !observer.startsWith('deleted records of ') || observer in outcome.polymq,
        ),
      ),
  },
  {
    name: 'dead letters behind a deleted record',
    reason: 'Kafka copies none of a range of records if it cannot read the first.',
    documented: 'Kafka copies none of the records that are archived together if the first was deleted',
    page: 'test/compare/README.md',
    rewrite: ({ reference, polymq: { 'dead letters': own = [] } }) => {
      const lines = reference['dead letters'] ?? [];
      const copies = lines.map((line) => copyOfTombstone(line, lines, own));
      return copies.every((line, i) => line === lines[i])
        ? reference
        : { ...reference, 'dead letters': copies.sort() };
    },
  },
  {
    name: 'stall in a partly deleted batch',
    reason:
      "Kafka acquires some of the batch's deleted records, and then keeps reading at the others, which lie before the log's start.",
    documented: 'With `record_limit`, it can stop delivering at such a batch',
    page: 'test/compare/README.md',
    explains: (outcome) => stalls(outcome, LOW_LIMIT),
  },
  {
    name: 'stall in a compacted topic',
    reason:
      'After reloading its state, Kafka takes compacted offsets for undelivered ones, and keeps reading the segment that had them.',
    documented: 'Kafka can stop delivering a compacted topic after all members have disconnected',
    page: 'test/compare/README.md',
    explains: (outcome) => stalls(outcome, 'reloaded with compacted offsets'),
  },
];
