import { AccessDenied } from '../../../core/access/resource.ts';
import { BrokerError } from '../../../core/errors.ts';
import type { MessageContent } from '../../../core/ports/observer.ts';
import { keysOf } from '../../kit/refusals/nearest-name.ts';
import type { RefusedSend } from '../../kit/refusals/refused-sends.ts';
import type { Connection } from '../session/connection.ts';
import type { Call } from '../session/handler.ts';
import { channelOf, TOPIC_KIND } from '../topics/names.ts';
import { findTopic } from '../topics/topics.ts';
import { hasValidCrc, readBatchHeader, splitBatches } from '../wire/batch/header.ts';
import { readRecords } from '../wire/batch/records.ts';
import { ErrorCode, KafkaError } from '../wire/errors.ts';
import { TRACED_LIMITS } from './record-events.ts';
import { contentOfRecord } from './traced-records.ts';

/** A refused batch that expands beyond this has events without content. */
const DECOMPRESSED_BYTES_MAX = 16 * 2 ** 20;
/** The names that are remembered for one connection, and how much of each. */
const REPORTED_NAMES_MAX = 100;
const NAME_CHARS_MAX = 300;

/** The names whose metadata each connection has been refused since the trace was cleared. Clients ask again several times a second. */
const reported = new WeakMap<Connection, { readonly clearings: number; readonly names: Set<string> }>();

/** Reports a batch that a Produce request could not store. */
export function reportRefusedBatch(
  call: Call,
  caught: unknown,
  {
    name,
    index,
    records,
  }: { readonly name: string; readonly index: number; readonly records: Uint8Array | null },
): void {
  if (!call.connection.context.events.isObserved) return;
  call.client.reportRefused(errorOf(call, name, caught), () => sendOf(call, name, readersOf(records, index)));
}

/** A producer that gets no metadata for a topic never sends its records, so this is all that the broker sees of them. */
export function reportRefusedMetadata(call: Call, caught: unknown, name: string): void {
  const { connection, client } = call;
  const { isObserved, clearings } = connection.context.events;
  const isLasting =
    caught instanceof AccessDenied ||
    (caught instanceof KafkaError && caught.code !== ErrorCode.LEADER_NOT_AVAILABLE);
  if (!isObserved || !isLasting) return;
  const earlier = reported.get(connection);
  const isCurrent = earlier?.clearings === clearings && earlier.names.size < REPORTED_NAMES_MAX;
  const names = isCurrent ? earlier.names : new Set<string>();
  reported.set(connection, { clearings, names });
  if (names.size === names.add(name.slice(0, NAME_CHARS_MAX)).size) return;
  const { kind, message } = errorOf(call, name, caught);
  const reason = `${message.replace(/\.$/, '')}, so the client got no metadata and can neither send nor fetch`;
  client.reportRefused(new BrokerError(kind, reason), () => sendOf(call, name, []));
}

function errorOf({ client }: Call, name: string, caught: unknown): BrokerError {
  if (!(caught instanceof KafkaError)) return BrokerError.from(caught);
  const isMissing = findTopic(client.broker.registry, name) === undefined;
  return new BrokerError(isMissing ? 'not-found' : 'invalid-argument', caught.message);
}

function sendOf({ client }: Call, name: string, messages: RefusedSend['messages']): RefusedSend {
  const { registry } = client.broker;
  const known: RefusedSend['known'] = () => ({
    typed: name,
    keys: keysOf(registry.scan(TOPIC_KIND, ''), ({ key }) => key),
    channelOf,
  });
  return { resource: channelOf(name), resourceKind: 'log', messages, known };
}

/** A function for each record, to be called in order. Nothing is decompressed before the first call. A damaged batch has none. */
function readersOf(records: Uint8Array | null, partition: number): (() => MessageContent)[] {
  try {
    const [batch] = splitBatches(records);
    if (batch === undefined || !hasValidCrc(batch)) return [];
    const cursor = readRecords(batch, DECOMPRESSED_BYTES_MAX);
    const read = (): MessageContent => {
      const next = cursor.next();
      if (next.done === true) throw new Error('The batch has fewer records than it declares');
      return contentOfRecord(next.value, { partition });
    };
    return Array.from(
      { length: Math.min(readBatchHeader(batch).recordCount, TRACED_LIMITS.records) },
      () => read,
    );
  } catch {
    return [];
  }
}
