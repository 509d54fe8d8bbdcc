import { missingParameter, queueDoesNotExist } from '../../shared/errors.ts';
import { optionalText } from '../../shared/calls/input.ts';
import { operation } from '../../shared/calls/operation.ts';
import { queueUrl } from '../../shared/urls.ts';
import { scalar, structure } from '../../wire/shape.ts';
import { keyOf } from '../../shared/namespaces.ts';
import { onQueue, queueByName } from '../access.ts';
import type { QueueContext } from '../queues/queue-registry.ts';

/** GetQueueUrl: the URL of a queue by name, with the host the client used. */
export const getQueueUrl = operation<QueueContext>({
  name: 'GetQueueUrl',
  access: onQueue('any', 'none', queueByName),
  input: structure({ QueueName: scalar, QueueOwnerAWSAccountId: scalar }),
  output: structure({ QueueUrl: scalar }),
  run(call) {
    const name = optionalText(call.input, 'QueueName');
    if (name === undefined || name === '') throw missingParameter('QueueName');
    const { queues, config } = call.services;
    const owner = call.input['QueueOwnerAWSAccountId'];
    const key = keyOf(config, name, typeof owner === 'string' ? { accountId: owner } : {});
    if (queues.find(key) === undefined) throw queueDoesNotExist();
    return { QueueUrl: queueUrl(call.origin, config, key) };
  },
});
