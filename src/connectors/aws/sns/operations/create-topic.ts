import type { Change } from '../../../../core/registry/types.js';
import { ON_CONTROLLER } from '../../../../core/ports/placement.js';
import { invalidSnsParameter } from '../../errors.js';
import { optionalText, textMapOf } from '../../requests/input.js';
import { isSameAttribute, ledgerChannel, topicArn } from '../../names.js';
import { keyOf } from '../../namespaces/namespaces.js';
import { retriedOperation } from '../../operation.js';
import type { Call } from '../../operation.js';
import { entryMap, memberList, scalar, scalars, structure } from '../../wire/shape.js';
import { archiveChanges } from '../archive/archive.js';
import { readDataProtectionPolicy } from '../topics/data-protection-policy.js';
import { LEDGER_SETTINGS } from '../publishing/deduplication-queue.js';
import { readTags } from '../topics/tags.js';
import { checkTopicName, readTopicAttributes } from '../topics/topic-attributes.js';
import { checkTopicCount } from '../topics/topic-limits.js';
import { TOPIC_KIND } from '../topics/topic-registry.js';
import type { TopicRecord } from '../topics/topic-registry.js';

/** CreateTopic: repeating the same request returns the same ARN. */
export const createTopic = retriedOperation({
  name: 'CreateTopic',
  input: structure({
    Name: scalar,
    Attributes: entryMap(),
    Tags: memberList(scalars('Key', 'Value')),
    DataProtectionPolicy: scalar,
  }),
  output: structure({ TopicArn: scalar }),
  async run(call) {
    const { input, services } = call;
    const givenName = optionalText(input, 'Name') ?? '';
    const attributes = readTopicAttributes(textMapOf(input, 'Attributes'));
    const fifo = attributes['FifoTopic'] === 'true';
    checkTopicName(givenName, fifo);
    const name = keyOf(services.config, givenName);
    const tags = Object.fromEntries(readTags(input));
    const policy = optionalText(input, 'DataProtectionPolicy') ?? '';
    const dataProtectionPolicy = policy === '' ? undefined : readDataProtectionPolicy(policy);
    const answer = { TopicArn: topicArn(services.config, name) };
    if (isThere(call, name, { attributes, tags })) return answer;
    checkTopicCount(services.topics, fifo);
    const now = services.clock.now();
    const createdAt = Math.floor(now / 1000);
    const archivedSince = attributes['ArchivePolicy'] === undefined ? undefined : now;
    const record: TopicRecord = { createdAt, attributes, tags, dataProtectionPolicy, archivedSince };
    const changes: Change[] = [{ do: 'put', kind: TOPIC_KIND, key: name, value: record, expected: 0 }];
    if (fifo) {
      const channel = ledgerChannel(name);
      changes.push({
        do: 'create-queue',
        channel,
        settings: LEDGER_SETTINGS,
        ifMissing: true,
        at: ON_CONTROLLER,
      });
      changes.push(...archiveChanges(name, {}, attributes));
    }
    await services.broker.change(changes);
    return answer;
  },
});

function isThere(call: Call, name: string, given: Pick<TopicRecord, 'attributes' | 'tags'>): boolean {
  const topic = call.services.topics.find(name);
  if (topic === undefined) return false;
  const { tags, attributes } = topic.record;
  if (Object.entries(given.tags).some(([key, value]) => tags[key] !== value)) {
    throw invalidSnsParameter('Tags Reason: Topic already exists with different tags');
  }
  if (
    Object.entries(given.attributes).some(([key, value]) => !isSameAttribute(key, attributes[key], value))
  ) {
    throw invalidSnsParameter('Attributes Reason: Topic already exists with different attributes');
  }
  return true;
}
