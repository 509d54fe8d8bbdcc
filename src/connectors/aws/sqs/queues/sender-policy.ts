import { tryParseObject } from '../../../../base/json.ts';
import { isInternalSubscriptionName } from '../../../../core/channel-name.ts';
import { allowsSender } from '../../shared/access/policy-evaluation.ts';
import { queueArn } from '../../shared/names.ts';
import { SQS_POINTS } from '../strict-points.ts';
import type { Queue } from './queue-registry.ts';
import type { AwsContext } from '../../shared/context.ts';

/** The senders that are remembered for one queue. */
const SENDERS_MAX = 1_000;

/** By sender, so that a policy is not read for each message. A changed queue is another object. */
const refusalsByQueue = new WeakMap<Queue, Map<string, string | undefined>>();

type Services = Pick<AwsContext, 'config' | 'strict'>;

/** Why strict mode does not let the topic or rule `sourceArn` deliver to a queue. Undefined if it does. */
export function senderRefusal(services: Services, queue: Queue, sourceArn: string): string | undefined {
  let refusals = refusalsByQueue.get(queue);
  if (refusals === undefined || refusals.size > SENDERS_MAX) {
    refusals = new Map();
    refusalsByQueue.set(queue, refusals);
  }
  if (!refusals.has(sourceArn)) refusals.set(sourceArn, checkSender(services, queue, sourceArn));
  return refusals.get(sourceArn);
}

function checkSender({ config, strict }: Services, queue: Queue, sourceArn: string): string | undefined {
  if (isInternalSubscriptionName(queue.name)) return undefined;
  const policy = tryParseObject(queue.record.attributes['Policy'] ?? '');
  if (allowsSender(policy, sourceArn, queueArn(config, queue.name))) return undefined;
  const point = SQS_POINTS['sqs-sender-policy'];
  const reason = `the queue '${queue.name}' has no Policy that allows sqs:SendMessage from ${sourceArn}`;
  const isRefused = strict.applies(
    point,
    queue.channel,
    `AWS would not deliver a message, because ${reason}.`,
  );
  return isRefused ? reason + strict.label(point) : undefined;
}
