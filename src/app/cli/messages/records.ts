// What `peek`, `search` and `tail` do for a topic with partitions.
import { InvalidArgumentError, Option, type Command } from 'commander';
import type * as v from 'valibot';
import { inPath, type ApiClient } from '../client/api-client.ts';
import { CommandFailure, EXIT, written, type Terminal } from '../terminal/output.ts';
import { readableBody } from '../terminal/readable-body.ts';
import { responses } from '../client/response-fields.ts';
import { oneLine } from '../../../base/terminal-text.ts';
import { countOf, table } from '../terminal/table.ts';
import { Warnings, type NamedTopic } from '../broker/warnings.ts';

const PAGE_RECORDS_MAX = 1000;
const WAIT_MS = 20_000;
const UNIT_MS: Readonly<Record<string, number>> = { s: 1000, m: 60_000, h: 3_600_000, d: 86_400_000 };

type TopicRecord = v.InferOutput<typeof responses.TopicRecord>;

export interface RecordOptions {
  readonly partition?: number;
  readonly offset?: number;
  readonly since?: number;
  readonly recordKey?: string;
  readonly json?: boolean;
}

export function wholeFromZero(text: string): number {
  if (!/^\d{1,15}$/.test(text)) throw new InvalidArgumentError('It must be a whole number.');
  return Number(text);
}

/** A parser of an ISO 8601 time, Unix milliseconds, or a time ago such as `15m`. */
export function timeOption({ clock }: Terminal): (text: string) => number {
  return (text) => {
    const [, count, unit = ''] = /^(\d+)([smhd]?)$/.exec(text) ?? [];
    const ago = Math.max(0, clock.now() - Number(count) * (UNIT_MS[unit] ?? 0));
    const time =
      count === undefined
        ? /^\d{4}-\d\d-\d\d/.test(text)
          ? Date.parse(text)
          : NaN
        : unit === ''
          ? Number(count)
          : ago;
    if (time >= 0) return time;
    throw new InvalidArgumentError(
      'It must be an ISO 8601 time, Unix milliseconds, or a time ago such as 15m.',
    );
  };
}

export function addRecordOptions(command: Command, terminal: Terminal): Command {
  return command
    .option('--partition <number>', 'of a topic with partitions: read only this one', wholeFromZero)
    .addOption(
      new Option('--offset <offset>', 'of such a topic: read on from this offset')
        .argParser(wholeFromZero)
        .conflicts('since'),
    )
    .option(
      '--since <time>',
      'of such a topic: read on from this time, such as 2026-01-31T09:00Z or 15m',
      timeOption(terminal),
    )
    .option('--record-key <key>', 'of such a topic: only records with this key');
}

/** For a channel that is no topic with partitions. */
export function rejectRecordOptions(
  channel: string,
  { partition, offset, since, recordKey }: RecordOptions,
): void {
  if ((partition ?? offset ?? since ?? recordKey) === undefined) return;
  throw new CommandFailure(EXIT.usage, [
    `--partition, --offset, --since and --record-key need a topic with partitions, and '${channel}' is not one.`,
  ]);
}

export function recordsPath({ kind, id }: NamedTopic): string {
  return `resources/${inPath(kind)}/${inPath(id)}/records`;
}

/** The pages of up to `max` records. */
async function* pages(
  api: ApiClient,
  topic: NamedTopic,
  { partition = topic.partition, offset, since: time, recordKey: key, json }: RecordOptions,
  request: {
    readonly max: number;
    readonly order?: string;
    readonly filter?: object;
    readonly cursor?: string | undefined;
    readonly whole?: boolean;
  },
): AsyncGenerator<v.InferOutput<typeof responses.RecordPage>> {
  for (let { max: left, cursor } = request; ;) {
    const body = {
      partition,
      offset,
      time,
      key,
      whole: json,
      ...request,
      cursor,
      max: Math.min(left, PAGE_RECORDS_MAX),
    };
    const page = await api.post(responses.RecordPage, recordsPath(topic), body);
    yield page;
    left -= page.records.length;
    cursor = page.cursor;
    if (left <= 0 || !page.more) return;
  }
}

/** Prints the newest records, or those from an offset or a time on. */
export async function listRecords(
  api: ApiClient,
  terminal: Terminal,
  topic: NamedTopic,
  { max, filter, ...options }: RecordOptions & { readonly max: number; readonly filter?: object },
): Promise<void> {
  const rows: TopicRecord[] = [];
  let [found, more] = [0, false];
  let partlyDecoded = 0;
  let reason: string | undefined;
  for await (const page of pages(api, topic, options, { max, ...(filter && { filter }) })) {
    found += page.records.length;
    more = page.more;
    partlyDecoded += page.partlyDecoded ?? 0;
    reason ??= page.partlyDecodedReason;
    if (options.json !== true) rows.push(...page.records);
    else for (const record of page.records) terminal.out(`${JSON.stringify(record)}\n`);
    await written(terminal);
  }
  if (partlyDecoded > 0)
    new Warnings(terminal).print([
      `${countOf(partlyDecoded)} did not match, but could not be decoded whole. ${oneLine(reason ?? '', Infinity)}`.trimEnd(),
    ]);
  if (found === 0) throw new CommandFailure(EXIT.empty, []);
  if (options.json === true) return;
  terminal.out(
    table(rows, [
      { heading: 'PARTITION', value: (row) => row.partition },
      { heading: 'OFFSET', value: (row) => row.offset },
      { heading: 'TIMESTAMP', value: (row) => timeOf(row) },
      { heading: 'KEY', value: (row) => oneLine(keyOf(row) ?? '', 40) },
      { heading: 'VALUE', value: (row) => valueOf(row) },
    ]),
  );
  if (more) terminal.error('polymq: The topic has more records. Raise --max to see them.\n');
}

/** Prints the last records in their order, or all from an offset or a time on, and with `follow` the new ones too. */
export async function tailRecords(
  api: ApiClient,
  terminal: Terminal,
  topic: NamedTopic,
  { lines, follow, ...options }: RecordOptions & { readonly lines: number; readonly follow: boolean },
): Promise<void> {
  const print = async (records: readonly TopicRecord[]): Promise<void> => {
    for (const one of records) {
      const place = `${timeOf(one)}  ${one.partition}@${one.offset}  ${oneLine(keyOf(one) ?? '-', Infinity)}`;
      terminal.out(
        `${options.json === true ? JSON.stringify(one) : `${place}  ${valueOf(one, Infinity)}`}\n`,
      );
    }
    await written(terminal);
  };
  const signal = follow ? terminal.interruption?.() : undefined;
  let cursor: string | undefined;
  if ((options.offset ?? options.since) === undefined) {
    const last: TopicRecord[] = [];
    for await (const page of pages(api, topic, options, { max: lines, whole: true })) {
      last.push(...page.records);
      cursor ??= page.endCursor;
    }
    await print(last.reverse());
  } else
    for await (const page of pages(api, topic, options, { max: Infinity, whole: true })) {
      await print(page.records);
      cursor = page.cursor;
    }
  const { partition = topic.partition, recordKey: key } = options;
  while (follow && signal?.aborted !== true) {
    const body = {
      partition,
      key,
      cursor,
      order: 'oldest',
      whole: true,
      max: PAGE_RECORDS_MAX,
      waitMs: WAIT_MS,
    };
    const page = await api
      .post(responses.RecordPage, recordsPath(topic), body, { waitMs: WAIT_MS, signal })
      .catch((error: unknown) => {
        if (signal?.aborted !== true) throw error;
      });
    await print(page?.records ?? []);
    cursor = page?.cursor;
  }
}

/** A producer may set a timestamp that no date can have. */
function timeOf({ timestamp }: TopicRecord): string {
  const date = new Date(timestamp);
  return timestamp < 0 || Number.isNaN(date.getTime()) ? String(timestamp) : date.toISOString();
}

function keyOf({ key, decoded }: TopicRecord): string | undefined {
  return decoded?.key?.text ?? key;
}

function valueOf(record: TopicRecord, max?: number): string {
  return record.tombstone === true ? '(tombstone)' : readableBody(record, max);
}
