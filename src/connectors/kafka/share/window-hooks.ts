// Gives the core a share group's settings, and builds its dead letters as KIP-1191 describes them.
import type { ChannelName } from '../../../core/channel-name.ts';
import type { BatchContent, OutgoingMessage, WindowHooks } from '../../../core/message.ts';
import type { DeadLetterTarget } from '../../../core/window-types.ts';
import type { ServerContext } from '../../kit/hosting/protocol.ts';
import {
  DEAD_LETTER_COPIES,
  DEAD_LETTER_TOPIC,
  groupSetting,
  type SettingSources,
} from '../groups/group-settings.ts';
import { messageOfRecord, recordOfMessage } from '../records/translator.ts';
import { channelOf, recordIdOf, topicOfChannel } from '../topics/names.ts';
import { findTopic } from '../topics/topics.ts';
import { readBatchHeader } from '../wire/batch/header.ts';
import { readRecords, type KafkaRecord } from '../wire/batch/records.ts';
import type { RecordTraces } from '../tracing/record-traces.ts';
import type { LogFields } from '../../../base/log.ts';
import { nameOf } from '../../../core/access/principal.ts';
import type { Authorizer } from '../access/authorizer.ts';
import { mayCopyFrom } from '../access/copy-rights.ts';
import { deadLetterOwners } from '../groups/dead-letter-owners.ts';

const TOPIC_PREFIX = 'dlq.';
const TOPIC_SWITCH = 'errors.deadletterqueue.group.enable';
/** One step ends with the record that reaches this, because a compressed batch can hold far more. */
const COPIED_BYTES_MAX = 4 * 2 ** 20;
const WARN_EVERY_MS = 60_000;
const WITHOUT_COPIES = `A share group's dead letters lack their keys and values, because the user who set them up may not read the topic. Restore that right, or set ${DEAD_LETTER_TOPIC} again as a user who has it`;

/** Consumers of dead letters compare these texts with Kafka's. */
const REJECTED = 'Offset rejected by client.';
const EXHAUSTED = 'Offset delivery count exceeded the threshold.';

export function windowHooks(
  sources: SettingSources,
  { clock, log }: Pick<ServerContext, 'clock' | 'log'>,
  traces: RecordTraces,
  authorizer: Authorizer,
): WindowHooks {
  let warnedAt = -Infinity;
  const warn = (text: string, fields: LogFields): void => {
    if (Math.abs(clock.now() - warnedAt) < WARN_EVERY_MS) return;
    warnedAt = clock.now();
    log.warn(text, fields);
  };
  const mayCopy = (source: ChannelName, group: string): boolean => {
    const { topic } = topicOfChannel(source);
    const owners = deadLetterOwners(sources.registry, group, groupSetting(sources, group, DEAD_LETTER_TOPIC));
    const refused = owners.find((owner) => !mayCopyFrom(authorizer, owner, topic));
    if (refused !== undefined) warn(WITHOUT_COPIES, { group, topic, user: nameOf(refused.principal) });
    return refused === undefined;
  };
  return {
    report: (source, groupId, events) => traces.shared(source, groupId, events),
    reported: (source) => traces.reports.settled(source),
    rulesOf: (groupId) => ({
      leaseMs: Number(groupSetting(sources, groupId, 'share.record.lock.duration.ms')),
      deliveryLimit: Number(groupSetting(sources, groupId, 'share.delivery.count.limit')),
      sizeMax: Number(groupSetting(sources, groupId, 'share.partition.max.record.locks')),
      committedOnly: groupSetting(sources, groupId, 'share.isolation.level') === 'read_committed',
      mayRenew: groupSetting(sources, groupId, 'share.renew.acknowledge.enable') === 'true',
      hasDeadLetters: groupSetting(sources, groupId, DEAD_LETTER_TOPIC) !== '',
    }),
    deadLetterTarget(source, group) {
      const target = findTarget(sources, source, group);
      if ('problem' in target)
        warn(`A share group has archived records without dead letters: ${target.problem}`, { group });
      return target;
    },
    deadLetters(request) {
      const copies =
        groupSetting(sources, request.window, DEAD_LETTER_COPIES) === 'true' &&
        mayCopy(request.log, request.window);
      return buildDeadLetters(request, copies, clock.now());
    },
  };
}

function findTarget(sources: SettingSources, source: ChannelName, groupId: string): DeadLetterTarget {
  const name = groupSetting(sources, groupId, DEAD_LETTER_TOPIC);
  const topic = findTopic(sources.registry, name);
  const subject = `the dead-letter topic '${name}'`;
  if (topic === undefined) return { problem: `${subject} does not exist` };
  if (!name.startsWith(TOPIC_PREFIX)) return { problem: `${subject} lacks the prefix '${TOPIC_PREFIX}'` };
  if (topic.configs[TOPIC_SWITCH] !== 'true') return { problem: `${subject} lacks ${TOPIC_SWITCH}=true` };
  return { log: channelOf(name, topicOfChannel(source).partition % topic.partitions) };
}

function buildDeadLetters(
  { log, window: group, target, runs, batches }: Parameters<WindowHooks['deadLetters']>[0],
  copies: boolean,
  timestamp: number,
): ReturnType<WindowHooks['deadLetters']> {
  const { topic, partition } = topicOfChannel(log);
  const originals = readOriginals(batches.filter(({ message }) => copies || message !== undefined));
  const messages: OutgoingMessage[] = [];
  let next = originals.next().value;
  let bytes = 0;
  for (const { first, end, deliveries, state } of runs)
    for (let offset = first; offset < end; offset++) {
      if (bytes >= COPIED_BYTES_MAX) return { messages, end: offset };
      while (next !== undefined && next.offset < offset) next = originals.next().value;
      const original = next?.offset === offset ? next : undefined;
      const { key = null, value = null } = (copies ? original : undefined) ?? {};
      const message = state === 'rejected' ? REJECTED : EXHAUSTED;
      const headers = Object.entries({
        topic,
        partition,
        offset,
        group,
        'delivery.count': deliveries,
        message,
      }).map(([name, text]) => ({ name: `__dlq.errors.${name}`, value: Buffer.from(String(text)) }));
      const parentId = original?.id ?? recordIdOf(topic, partition, offset);
      const provenance = { source: channelOf(topic), parentId, isSideCopy: true } as const;
      messages.push({ channel: target, provenance, ...messageOfRecord({ key, value, headers, timestamp }) });
      bytes += (key?.length ?? 0) + (value?.length ?? 0);
    }
  return { messages, end: runs.at(-1)?.end ?? 0 };
}

/** Only a message of another protocol has an id of its own. */
function* readOriginals(
  batches: readonly BatchContent[],
): Generator<KafkaRecord & { readonly id?: string }, undefined> {
  for (const { offset, body, message, storedAt } of batches) {
    if (message !== undefined) yield { ...recordOfMessage(message, body, storedAt), offset, id: message.id };
    else if (body.length > 0) {
      const shift = offset - readBatchHeader(body).baseOffset;
      for (const record of readRecords(body)) yield { ...record, offset: record.offset + shift };
    }
  }
}
