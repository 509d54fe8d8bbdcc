import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { javaWithKafka } from '../../test/support/harness/foreign.ts';
import { KAFKA_JARS } from '../../test/support/harness/sdks.ts';

export interface FieldDefinition {
  readonly name: string;
  readonly type: string;
  readonly versions: string;
  readonly nullableVersions?: string;
  readonly taggedVersions?: string;
  readonly flexibleVersions?: string;
  readonly tag?: number | string;
  readonly default?: string | number | boolean;
  readonly fields?: FieldDefinition[];
}

export interface MessageDefinition {
  readonly name: string;
  readonly apiKey?: number;
  readonly validVersions: string;
  readonly flexibleVersions: string;
  readonly latestVersionUnstable?: boolean;
  readonly fields: FieldDefinition[];
  readonly commonStructs?: readonly FieldDefinition[];
}

interface Definitions {
  readonly version: string;
  readonly errors: Readonly<Record<string, number>>;
  readonly messages: Readonly<Record<string, MessageDefinition>>;
}

const OUTPUT_BYTES_MAX = 16 * 2 ** 20;

/** Kafka 4 dropped these fields together with their versions. With them, every request is described from version 0. */
const REMOVED_FIELDS: readonly { path: string; after: string; field: FieldDefinition }[] = [
  {
    path: 'ListOffsetsRequest.Topics.Partitions',
    after: 'Timestamp',
    field: { name: 'MaxNumOffsets', type: 'int32', versions: '0', default: 1 },
  },
  {
    path: 'ListOffsetsResponse.Topics.Partitions',
    after: 'ErrorCode',
    field: { name: 'OldStyleOffsets', type: '[]int64', versions: '0' },
  },
  {
    path: 'OffsetCommitRequest.Topics.Partitions',
    after: 'CommittedLeaderEpoch',
    field: { name: 'CommitTimestamp', type: 'int64', versions: '1', default: -1 },
  },
  {
    path: 'DescribeConfigsResponse.Results.Configs',
    after: 'ReadOnly',
    field: { name: 'IsDefault', type: 'bool', versions: '0' },
  },
];

function restoreRemovedFields({ messages }: Definitions): void {
  for (const { path, after, field } of REMOVED_FIELDS) {
    const [message = '', ...steps] = path.split('.');
    let fields = messages[message]?.fields;
    for (const step of steps) fields = fields?.find(({ name }) => name === step)?.fields;
    const at = fields?.findIndex(({ name }) => name === after) ?? -1;
    if (at < 0) throw new Error(`Cannot restore ${field.name}: Kafka no longer defines ${path}.${after}`);
    fields?.splice(at + 1, 0, field);
  }
}

/** Reads the named messages and all error codes from the kafka-clients jar. */
export function readDefinitions(names: readonly string[]): Definitions {
  const java = javaWithKafka();
  if (java === undefined)
    throw new Error("Java or Kafka's jars are missing. Run `npm run test:setup` first.");
  const source = join(import.meta.dirname, 'Definitions.java');
  const args = ['-XX:TieredStopAtLevel=1', '-cp', join(KAFKA_JARS.jars, '*'), source, ...names];
  const definitions = JSON.parse(
    execFileSync(java, args, { encoding: 'utf8', maxBuffer: OUTPUT_BYTES_MAX, stdio: 'pipe' }),
  ) as Definitions;
  restoreRemovedFields(definitions);
  return definitions;
}

/** The first and last version of a range such as `3`, `0-7`, `2+` or `none`. */
export function versionRange(text: string): readonly [first: number, last: number] {
  if (text === 'none') return [Infinity, Infinity];
  const [first = 0, last = first] = text.split('-').map((part) => parseInt(part));
  return [first, text.endsWith('+') ? Infinity : last];
}
