// Reads the committed records of a topic's partitions as one list. Each partition keeps its order, and timestamps interleave them.
import { bufferOf } from '../../base/bytes.ts';
import { Slice } from '../../base/slices.ts';
import { nextTurn } from '../../base/turn.ts';
import { BrokerError } from '../../core/errors.ts';
import { ANSWER_BYTES_MAX } from '../api/requests/limits.ts';
import type { Json } from '../api/responses/json.ts';
import { decodeKey, DECODING_LIMITS } from '../messages/decode/decode-body.ts';
import { LISTED_BODY_BYTES_MAX, bodyJson, decodedJson } from '../messages/decode/decoded-json.ts';
import { runWaiting, type WaitingSteps } from '../messages/decode/waiting-steps.ts';
import { matcherOf, type Filter } from '../messages/filter.ts';
import { PartitionScan, recordsBetween, type PlacedRecord } from './partition-scan.ts';
import { offsetAt, partitionsOf, type Partition, type PartitionedTopic } from './topic.ts';

/** One request ends after it has examined this much, and returns its cursor. */
const STEP_LIMITS = { records: 10_000, bytes: 64 * 1024 * 1024 } as const;
/** Records that are examined or shown before the event loop gets a turn. */
const RECORDS_PER_TURN = 100;

interface RecordQuery {
  readonly partition?: number | undefined;
  readonly offset?: number | undefined;
  readonly time?: number | undefined;
  readonly order?: 'newest' | 'oldest' | undefined;
  readonly filter?: Filter | undefined;
  readonly key?: string | undefined;
  readonly cursor?: string | undefined;
  readonly max: number;
  readonly whole: boolean;
}

interface Choice {
  readonly scan: PartitionScan;
  readonly offset: number;
}

const NO_VALUE = new Uint8Array(0);

export async function readRecords(topic: PartitionedTopic, query: RecordQuery): Promise<Json<'RecordPage'>> {
  const { offset, time, cursor, partition } = query;
  if ([offset, time].every((one) => one !== undefined))
    throw new BrokerError('invalid-argument', 'Give an offset or a time, not both.');
  if (offset !== undefined && partition === undefined && topic.logs.length > 1)
    throw new BrokerError(
      'invalid-argument',
      `An offset needs a partition, because the topic has ${topic.logs.length} of them.`,
    );
  const isBackward = (query.order ?? ((offset ?? time) === undefined ? 'newest' : 'oldest')) === 'newest';
  const positions = cursor === undefined ? undefined : readCursor(cursor);
  const positionIn = async (one: Partition): Promise<number> => {
    // A partition that the cursor does not know was added since, so all its records are newer.
    if (positions !== undefined) return positions.get(one.number) ?? one.start;
    if (time !== undefined) return offsetAt(topic, one, time);
    if (offset !== undefined) return isBackward ? offset + 1 : offset;
    return isBackward ? one.end : one.start;
  };
  let firstReason: string | undefined;
  const matches = testOf(topic, query, (reason) => (firstReason ??= reason));
  const scans: PartitionScan[] = [];
  for (const one of await partitionsOf(topic, partition === undefined ? undefined : [partition])) {
    const scan = new PartitionScan(topic, one, { position: await positionIn(one), isBackward, matches });
    await scan.fill();
    if (scans.push(scan) % RECORDS_PER_TURN === 0) await nextTurn();
  }
  const { chosen, examined, partlyDecoded } = await choose(scans, isBackward, query);
  return {
    records: await recordsOf(topic, chosen, query.whole),
    examined,
    partlyDecoded: partlyDecoded || undefined,
    partlyDecodedReason: partlyDecoded === 0 ? undefined : firstReason,
    more: scans.some(({ next }) => next !== undefined),
    cursor: cursorOf(scans, ({ position }) => position),
    endCursor: cursorOf(scans, (scan) => scan.partition.end),
  };
}

/** Resolves when a record may follow the cursor of a forward read, or when the wait ends. */
export function waitForRecords(
  { broker, logs }: PartitionedTopic,
  cursor: string,
  wait: { readonly waitMs: number; readonly signal: AbortSignal },
): Promise<void> {
  const positions = [...readCursor(cursor)].flatMap(([partition, offset]) => {
    const channel = logs[partition];
    return channel === undefined ? [] : [{ channel, offset }];
  });
  return broker.batches.wait({ positions, committedOnly: true, ...wait });
}

function testOf(
  { decoders }: PartitionedTopic,
  { filter, key: wanted }: RecordQuery,
  onCut: (reason: string | undefined) => void,
): (record: PlacedRecord) => Promise<boolean | undefined> {
  const slice = new Slice();
  let cuts = 0;
  const matcher =
    filter &&
    matcherOf(filter, decoders, (reason) => {
      cuts++;
      onCut(reason);
    });
  return async ({ messageId, key, value, attributes }) => {
    if (wanted === undefined && matcher === undefined) return true;
    const keyText = key === null ? undefined : formatBytes(key);
    const shown = {
      messageId,
      body: bufferOf(value ?? NO_VALUE),
      key: key ?? undefined,
      attributes,
      properties: {},
      searchTexts: [keyText],
      deadLetter: undefined,
    };
    if (wanted !== undefined && keyText !== wanted) {
      const { decodedKey, keyProblem } = await runWaiting(
        decodeKey({ ...shown, body: bufferOf(NO_VALUE) }, decoders),
        slice,
      );
      if (keyProblem !== undefined) {
        onCut(keyProblem.problem);
        return undefined;
      }
      if (decodedKey?.text !== wanted) return false;
    }
    const cutsBefore = cuts;
    if (matcher === undefined || (await runWaiting(matcher(shown), slice))) return true;
    return cuts === cutsBefore ? false : undefined;
  };
}

/** Merges the scans until the response is full or the step has reached a limit. */
async function choose(
  scans: readonly PartitionScan[],
  isBackward: boolean,
  { max, whole }: RecordQuery,
): Promise<{
  readonly chosen: readonly Choice[];
  readonly examined: number;
  readonly partlyDecoded: number;
}> {
  const chosen: Choice[] = [];
  const bytes = { examined: 0, shown: 0 };
  let examined = 0;
  let partlyDecoded = 0;
  while (chosen.length < max && examined < STEP_LIMITS.records && bytes.examined < STEP_LIMITS.bytes) {
    const scan = firstOf(scans, isBackward);
    if (scan?.next === undefined) break;
    const { offset, isMatch, valueBytes, otherBytes } = scan.next;
    if (isMatch === undefined) partlyDecoded++;
    else if (isMatch) {
      // Headers are shown twice.
      bytes.shown += 2 * otherBytes + (whole ? valueBytes : Math.min(valueBytes, LISTED_BODY_BYTES_MAX));
      if (bytes.shown > ANSWER_BYTES_MAX && chosen.length > 0) break;
      chosen.push({ scan, offset });
    }
    bytes.examined += valueBytes + otherBytes;
    scan.take();
    await scan.fill();
    if (++examined % RECORDS_PER_TURN === 0) await nextTurn();
  }
  return { chosen, examined, partlyDecoded };
}

/** Of equal timestamps, that of the lower partition counts as older. */
function firstOf(scans: readonly PartitionScan[], isBackward: boolean): PartitionScan | undefined {
  let first: PartitionScan | undefined;
  for (const scan of scans) {
    const [own, best] = [scan.next?.timestamp, first?.next?.timestamp];
    if (own !== undefined && (best === undefined || (isBackward ? own >= best : own < best))) first = scan;
  }
  return first;
}

/** Reads the chosen records again. One that has been deleted meanwhile is left out. */
async function recordsOf(
  topic: PartitionedTopic,
  chosen: readonly Choice[],
  whole: boolean,
): Promise<Json<'TopicRecord'>[]> {
  const share = Math.max(Math.floor(DECODING_LIMITS.outputBytesMax / chosen.length), LISTED_BODY_BYTES_MAX);
  const sizes = whole
    ? { bodyBytesMax: Infinity, decodedBytesMax: share }
    : { bodyBytesMax: LISTED_BODY_BYTES_MAX, decodedBytesMax: LISTED_BODY_BYTES_MAX };
  const records: (Json<'TopicRecord'> | undefined)[] = [];
  for (const scan of new Set(chosen.map((one) => one.scan))) {
    const places = new Map(
      chosen.flatMap((one, index) => (one.scan === scan ? [[one.offset, index] as const] : [])),
    );
    const range = { from: Math.min(...places.keys()), before: Math.max(...places.keys()) + 1, max: Infinity };
    for await (const record of recordsBetween(topic, scan.partition, range)) {
      const index = places.get(record.offset);
      if (index === undefined) continue;
      records[index] = await runWaiting(recordJson(topic, record, sizes));
      await nextTurn();
    }
  }
  return records.filter((one) => one !== undefined);
}

/** `0:12,1:40` has a position for each partition. */
function cursorOf(scans: readonly PartitionScan[], positionOf: (scan: PartitionScan) => number): string {
  return scans.map((scan) => `${scan.partition.number}:${positionOf(scan)}`).join();
}

function readCursor(cursor: string): ReadonlyMap<number, number> {
  return new Map(
    cursor.split(',').map((part) => {
      const [, partition, position] = /^(\d{1,9}):(\d{1,15})$/.exec(part) ?? [];
      if (position === undefined)
        throw new BrokerError('invalid-argument', 'cursor: is not from an earlier response');
      return [Number(partition), Number(position)];
    }),
  );
}

function formatBytes(bytes: Uint8Array): string {
  return bodyJson(bytes, Infinity).body;
}

/** The body and the decoded body are cut to their sizes. */
function* recordJson(
  { format, decoders }: PartitionedTopic,
  { messageId, partition, offset, timestamp, key, value, headers, attributes, properties }: PlacedRecord,
  sizes: { readonly bodyBytesMax: number; readonly decodedBytesMax: number },
): WaitingSteps<Json<'TopicRecord'>> {
  const body = value ?? NO_VALUE;
  const shownKey = key === null ? undefined : bodyJson(key, Infinity);
  return {
    messageId,
    partition,
    offset,
    timestamp,
    key: shownKey?.body,
    keyEncoding: shownKey?.bodyEncoding,
    tombstone: value === null || undefined,
    ...bodyJson(body, sizes.bodyBytesMax),
    decoded: yield* decodedJson({ body, attributes, key: key ?? undefined }, decoders, sizes.decodedBytesMax),
    headers: headers.map(({ name, value: bytes }) => {
      const shown = bytes === null ? undefined : bodyJson(bytes, Infinity);
      return { name, value: shown?.body, encoding: shown?.bodyEncoding };
    }),
    protocol: format.protocol,
    attributes: Object.fromEntries(attributes),
    properties,
  };
}
