import { isDeepStrictEqual } from 'node:util';
import { tryParseObject } from '../../../base/json.ts';
import type { Audit, Need, Right } from '../../kit/access/declarations.ts';
import { givenText, queueNeed, queueUsedBy, redriveTargetNeed } from '../shared/access/requirements.ts';
import { queueKeyOfArn } from '../shared/names.ts';
import { keyOf } from '../shared/namespaces.ts';
import type { Call, OperationAccess } from '../shared/calls/operation.ts';
import { moveRunAs } from './redrive/move-owner.ts';
import type { QueueContext } from './queues/queue-registry.ts';

/** For an operation that uses one queue. `find` must read the parameter that the operation reads, because a request may carry others. */
export function onQueue(
  right: Right,
  audit: Audit,
  find: (call: Call<QueueContext>) => string | undefined = queueUsedBy,
): OperationAccess<QueueContext> {
  return { needs: (call) => [queueNeed(right, find(call))], audit };
}

export function queueByName({ services, input }: Call): string {
  return keyOf(services.config, givenText(input, 'QueueName'), {
    accountId: givenText(input, 'QueueOwnerAWSAccountId'),
  });
}

export function queueBySourceArn({ services, input }: Call): string | undefined {
  return queueKeyOfArn(services.config, givenText(input, 'SourceArn'));
}

/** See `redrive/move-task-handle.ts`. */
export function queueByTaskHandle({ services, input }: Call): string | undefined {
  const handle = tryParseObject(Buffer.from(givenText(input, 'TaskHandle'), 'base64').toString('utf8'));
  return queueKeyOfArn(services.config, givenText(handle, 'sourceArn'));
}

/** A new or changed RedrivePolicy reads the queue, and writes to its dead-letter queue. */
function attributeNeeds(
  { services, input }: Call<QueueContext>,
  key: string | undefined,
): readonly (Need | undefined)[] {
  const read = (policy = ''): { target: Need | undefined; limit: number } => {
    const limit = tryParseObject(policy)?.['maxReceiveCount'];
    return {
      target: redriveTargetNeed(services.config, policy),
      limit: typeof limit === 'object' ? NaN : Number(limit),
    };
  };
  const wanted = read(givenText(input['Attributes'], 'RedrivePolicy'));
  const current = read(services.queues.find(key ?? '')?.record.attributes['RedrivePolicy']);
  const isRedirected = wanted.target !== undefined && !isDeepStrictEqual(wanted, current);
  return [queueNeed('manage', key), ...(isRedirected ? [queueNeed('read', key), wanted.target] : [])];
}

export const TO_CREATE_QUEUE: OperationAccess<QueueContext> = {
  needs(call) {
    const key = keyOf(call.services.config, givenText(call.input, 'QueueName'));
    return [
      queueNeed('any', key),
      ...(call.services.queues.find(key) === undefined ? attributeNeeds(call, key) : []),
    ];
  },
  audit: 'effects',
};

export const TO_SET_QUEUE_ATTRIBUTES: OperationAccess<QueueContext> = {
  needs: (call) => attributeNeeds(call, queueUsedBy(call)),
  audit: 'effects',
};

export const TO_START_MOVE_TASK: OperationAccess = {
  needs(call) {
    const { services, input } = call;
    const source = queueBySourceArn(call);
    if (source === undefined) return [];
    const destination = queueKeyOfArn(services.config, givenText(input, 'DestinationArn'));
    return moveRunAs(services.broker.registry, source, { destination }).needs;
  },
  audit: 'change',
};
