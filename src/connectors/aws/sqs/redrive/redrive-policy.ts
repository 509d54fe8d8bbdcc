import { isFromAwsClient, isInOtherRegion, refuseUnlessLenient } from '../../shared/lenience.ts';
import { tryParseBoundedObject } from '../../../../base/json-depth.ts';
import { invalidValue, queueDoesNotExist } from '../../shared/errors.ts';
import { queueChannel, queueNameOfArn } from '../../shared/names.ts';
import { keyOfArn } from '../../shared/namespaces.ts';
import { prefixOfKey } from '../../../kit/access/namespaces.ts';
import type { Call } from '../../shared/calls/operation.ts';
import type { Queue, QueueContext } from '../queues/queue-registry.ts';
import { SQS_POINTS } from '../strict-points.ts';

const MAX_RECEIVE_COUNT_MAX = 1_000;
const SOURCE_QUEUES_MAX = 10;

/** Validates and normalizes a RedrivePolicy. Throws InvalidParameterValue with AWS's messages. */
export function readRedrivePolicy(text: string): string {
  const refuse = (reason: string): never => {
    throw invalidValue(text, 'RedrivePolicy', reason);
  };
  const policy = tryParseBoundedObject(text) ?? refuse('Redrive policy is not a valid JSON map.');
  const arn = policy['deadLetterTargetArn'];
  const count = policy['maxReceiveCount'];
  if (arn === undefined) refuse('Redrive policy does not contain mandatory attribute: deadLetterTargetArn.');
  if (count === undefined) refuse('Redrive policy does not contain mandatory attribute: maxReceiveCount.');
  const unknown = Object.keys(policy).find(
    (key) => key !== 'deadLetterTargetArn' && key !== 'maxReceiveCount',
  );
  if (unknown !== undefined) refuse(`Redrive policy contains unknown attribute: ${unknown}.`);
  const maxReceiveCount = typeof count === 'string' && /^\d{1,6}$/.test(count) ? Number(count) : count;
  if (
    typeof maxReceiveCount !== 'number' ||
    !Number.isInteger(maxReceiveCount) ||
    maxReceiveCount < 1 ||
    maxReceiveCount > MAX_RECEIVE_COUNT_MAX
  ) {
    refuse(
      `Invalid value for maxReceiveCount: ${String(count)}, valid values are from 1 to ${MAX_RECEIVE_COUNT_MAX} both inclusive.`,
    );
  }
  if (typeof arn !== 'string' || queueNameOfArn(arn) === undefined) {
    refuse('Invalid value for deadLetterTargetArn.');
  }
  return JSON.stringify({ deadLetterTargetArn: arn, maxReceiveCount });
}

/** Validates and normalizes a RedriveAllowPolicy. Throws InvalidParameterValue. */
export function readRedriveAllowPolicy(text: string): string {
  const refuse = (reason: string): never => {
    throw invalidValue(text, 'RedriveAllowPolicy', reason);
  };
  const policy = tryParseBoundedObject(text) ?? refuse('Redrive allow policy is not a valid JSON map.');
  const permission = policy['redrivePermission'];
  const sources = policy['sourceQueueArns'];
  if (permission !== 'allowAll' && permission !== 'denyAll' && permission !== 'byQueue') {
    refuse('redrivePermission must be allowAll, denyAll or byQueue.');
  }
  if (permission === 'byQueue') {
    const listed = Array.isArray(sources) ? (sources as readonly unknown[]) : [];
    if (listed.length < 1 || listed.length > SOURCE_QUEUES_MAX) {
      refuse(`sourceQueueArns must list 1 to ${SOURCE_QUEUES_MAX} queues with byQueue.`);
    }
    if (listed.some((arn) => typeof arn !== 'string' || queueNameOfArn(arn) === undefined)) {
      refuse('sourceQueueArns must be queue ARNs.');
    }
  } else if (sources !== undefined) {
    refuse('sourceQueueArns is allowed with byQueue only.');
  }
  return JSON.stringify(policy);
}

/**
 * Checks that the dead-letter queue of a normalized RedrivePolicy is in the namespace of `source`, exists, has the same
 * type and allows `source`. Throws NonExistentQueue and InvalidParameterValue.
 */
export function checkDeadLetterQueue(
  call: Call<QueueContext>,
  policy: string,
  source: Pick<Queue, 'name' | 'fifo'>,
): void {
  const { services } = call;
  const { config, queues, strict } = services;
  const { deadLetterTargetArn } = JSON.parse(policy) as { deadLetterTargetArn: string };
  const key = keyOfArn(config, deadLetterTargetArn);
  if (prefixOfKey(key) !== prefixOfKey(source.name)) {
    throw invalidValue(
      policy,
      'RedrivePolicy',
      'Dead-letter target must be in the same account and region as the source.',
    );
  }
  const resource = queueChannel(source.name);
  if (isInOtherRegion(call, deadLetterTargetArn))
    strict.hit(
      SQS_POINTS['sqs-dead-letter-queue-region'],
      resource,
      `The dead-letter queue of '${source.name}' must be in the region ${config.region}, but its ARN is ${deadLetterTargetArn}.`,
      (problem) => invalidValue(policy, 'RedrivePolicy', problem),
    );
  const target = queues.find(key);
  const subject = `the dead-letter queue '${key}' of '${source.name}'`;
  if (target === undefined) {
    // In the configuration and the admin API, a missing queue is a mistake and not a matter of order.
    if (!isFromAwsClient(call)) throw queueDoesNotExist();
    refuseUnlessLenient(services, queueDoesNotExist(), {
      point: SQS_POINTS['sqs-dead-letter-queue-missing'],
      resource,
      what: `${subject} does not exist yet`,
    });
    return;
  }
  if (target.fifo !== source.fifo) {
    refuseUnlessLenient(
      services,
      invalidValue(policy, 'RedrivePolicy', 'Dead-letter queue must be same type of queue as the source.'),
      {
        point: SQS_POINTS['sqs-dead-letter-queue-type'],
        resource,
        what: `${subject} must be a ${source.fifo ? 'FIFO' : 'standard'} queue too`,
      },
    );
  }
  const allow = target.record.attributes['RedriveAllowPolicy'];
  if (allow === undefined) return;
  const { redrivePermission, sourceQueueArns } = JSON.parse(allow) as {
    redrivePermission: string;
    sourceQueueArns?: readonly string[];
  };
  const listed = sourceQueueArns?.some((arn) => keyOfArn(config, arn) === source.name) ?? false;
  if (redrivePermission === 'denyAll' || (redrivePermission === 'byQueue' && !listed)) {
    throw invalidValue(
      policy,
      'RedrivePolicy',
      'The dead-letter queue does not allow this queue to use it (RedriveAllowPolicy).',
    );
  }
}

/** Key of the queue that a queue's RedrivePolicy sends dead letters to. */
export function deadLetterQueueOf({ name, record }: Pick<Queue, 'name' | 'record'>): string | undefined {
  const policy = record.attributes['RedrivePolicy'];
  if (policy === undefined) return undefined;
  const { deadLetterTargetArn } = JSON.parse(policy) as { deadLetterTargetArn: string };
  const target = queueNameOfArn(deadLetterTargetArn);
  return target === undefined ? undefined : prefixOfKey(name) + target;
}
