import { requireNeeds } from '../../../kit/access/declarations.ts';
import { invalidSnsParameter } from '../../shared/errors.ts';
import { optionalText, textMapOf } from '../../shared/calls/input.ts';
import { isSameAttribute, topicArn } from '../../shared/names.ts';
import { keyOf } from '../../shared/namespaces.ts';
import { retriedOperation } from '../../shared/calls/operation.ts';
import { entryMap, memberList, scalar, scalars, structure } from '../../wire/shape.ts';
import { TO_CREATE_TOPIC } from '../access.ts';
import { readDataProtectionPolicy } from '../topics/data-protection-policy.ts';
import { storeTopic } from '../topics/store-topic.ts';
import { readTags } from '../topics/tags.ts';
import { checkTopicName, readTopicAttributes } from '../topics/topic-attributes.ts';
import { checkTopicCount } from '../topics/topic-limits.ts';
import type { TopicRecord, TopicContext } from '../topics/topic-registry.ts';

/** CreateTopic: repeating the same request returns the same ARN. */
export const createTopic = retriedOperation<TopicContext>({
  name: 'CreateTopic',
  access: TO_CREATE_TOPIC,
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
    const dataProtectionPolicy = policy === '' ? undefined : readDataProtectionPolicy(policy, services);
    const answer = { TopicArn: topicArn(services.config, name) };
    const known = services.topics.find(name);
    if (known !== undefined && known.record.isImplied !== true) {
      requireSame(known.record, { attributes, tags });
      await services.placement.confirmed(name);
      return answer;
    }
    requireNeeds(call.client, TO_CREATE_TOPIC.each.newTopic, name);
    if (known === undefined) checkTopicCount(services.topics, fifo);
    await storeTopic(services, name, { attributes, tags, dataProtectionPolicy }, known);
    return answer;
  },
});

function requireSame(
  { tags, attributes }: TopicRecord,
  given: Pick<TopicRecord, 'attributes' | 'tags'>,
): void {
  if (Object.entries(given.tags).some(([key, value]) => tags[key] !== value)) {
    throw invalidSnsParameter('Tags Reason: Topic already exists with different tags');
  }
  if (
    Object.entries(given.attributes).some(([key, value]) => !isSameAttribute(key, attributes[key], value))
  ) {
    throw invalidSnsParameter('Attributes Reason: Topic already exists with different attributes');
  }
}
