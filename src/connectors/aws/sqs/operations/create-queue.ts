import type { Change } from '../../../../core/registry/types.ts';
import type { QueueSettings } from '../../../../core/queue-types.ts';
import { SQS_ERRORS } from '../../shared/errors.ts';
import { isFromAwsClient } from '../../shared/lenience.ts';
import { optionalText, textMapOf } from '../../shared/calls/input.ts';
import { FIFO_SUFFIX, isSameAttribute, queueChannel } from '../../shared/names.ts';
import { creatorRegion, keyOf } from '../../shared/namespaces.ts';
import { retriedOperation, type Call } from '../../shared/calls/operation.ts';
import { queueUrl } from '../../shared/urls.ts';
import { AwsError } from '../../wire/error.ts';
import { flatMap, scalar, structure } from '../../wire/shape.ts';
import { TO_CREATE_QUEUE } from '../access.ts';
import { requireNameFree } from '../queues/deleted-queues.ts';
import {
  checkAttributes,
  effectiveAttribute,
  mergeAttributes,
  settingsBehindAlias,
  settingsOf,
} from '../queues/queue-attributes.ts';
import { readName } from '../queues/queue-name.ts';
import { QUEUE_KIND, type QueueContext, type QueueRecord } from '../queues/queue-registry.ts';
import { checkDeadLetterQueue } from '../redrive/redrive-policy.ts';
import { checkTags, tagMap } from '../queues/queue-tags.ts';
import { checkPolicyQuotas, noteCreation } from '../queues/strict-checks.ts';

/** CreateQueue: creates the registry entry and the channel atomically. A repeat returns the same URL. */
export const createQueue = retriedOperation<QueueContext>({
  name: 'CreateQueue',
  access: TO_CREATE_QUEUE,
  input: structure({
    QueueName: scalar,
    Attributes: flatMap('Attribute'),
    tags: tagMap,
  }),
  output: structure({ QueueUrl: scalar }),
  async run(call) {
    const { services, input } = call;
    const given = textMapOf(input, 'Attributes');
    const name = keyOf(services.config, readName(optionalText(input, 'QueueName'), given));
    const fifo = name.endsWith(FIFO_SUFFIX);
    const attributes = checkAttributes(given, fifo);
    const tags = textMapOf(input, 'tags');
    checkTags(name, tags);
    const answer = { QueueUrl: queueUrl(call.origin, services.config, name) };
    if (existsWith(call, name, attributes)) {
      await services.placement.confirmed(name);
      return answer;
    }
    // A declared queue must come back at a restart, however recently a client has deleted it.
    if (isFromAwsClient(call)) {
      requireNameFree(services, name);
      noteCreation(services, name);
    }
    checkPolicyQuotas(services, name, attributes.get('Policy'));
    const policy = attributes.get('RedrivePolicy');
    if (policy !== undefined && policy !== '') checkDeadLetterQueue(call, policy, { name, fifo });
    await services.broker.change(changesFor(call, name, { attributes, tags }));
    return answer;
  },
});

/** Whether the queue exists with all the given values. Throws QueueNameExists when one differs. */
function existsWith(
  call: Call<QueueContext>,
  name: string,
  attributes: ReadonlyMap<string, string>,
): boolean {
  const queue = call.services.queues.find(name);
  if (queue === undefined) return false;
  for (const [attribute, value] of attributes) {
    const current = effectiveAttribute(queue.record.attributes, attribute, queue.fifo) ?? '';
    if (!isSameAttribute(attribute, current, value)) {
      throw new AwsError(
        SQS_ERRORS.queueNameExists,
        `A queue already exists with the same name and a different value for attribute ${attribute}`,
      );
    }
  }
  return true;
}

function changesFor(
  call: Call,
  name: string,
  given: { readonly attributes: ReadonlyMap<string, string>; readonly tags: ReadonlyMap<string, string> },
): readonly Change[] {
  const { broker, clock, config } = call.services;
  const channel = queueChannel(name);
  const now = Math.floor(clock.now() / 1000);
  const attributes = mergeAttributes({}, given.attributes);
  const record: QueueRecord = {
    createdAt: now,
    modifiedAt: now,
    attributes,
    tags: Object.fromEntries(given.tags),
    ...creatorRegion(config),
  };
  const settings: Partial<QueueSettings> = settingsOf(attributes, name.endsWith(FIFO_SUFFIX), name);
  const changes: Change[] = [{ do: 'put', kind: QUEUE_KIND, key: name, value: record, expected: 0 }];
  if (broker.queueStats(channel) === undefined) {
    changes.push({ do: 'create-queue', channel, settings, ifMissing: true });
  } else {
    // An existing native channel becomes an SQS queue. Another protocol's aliased queue keeps its behaviour.
    const own = broker.resolve(channel) === channel;
    changes.push({
      do: 'update-queue',
      channel,
      settings: own ? settings : settingsBehindAlias(name, attributes),
    });
  }
  return changes;
}
