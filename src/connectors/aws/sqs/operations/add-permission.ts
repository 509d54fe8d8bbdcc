import { invalidValue, missingParameter, SQS_ERRORS } from '../../shared/errors.ts';
import { textsOf } from '../../shared/calls/input.ts';
import { operation } from '../../shared/calls/operation.ts';
import { AwsError } from '../../wire/error.ts';
import { flatList, scalar, structure } from '../../wire/shape.ts';
import { onQueue } from '../access.ts';
import { readLabel, withStatement } from '../queues/access-policy.ts';
import { mergeChecked } from '../queues/queue-attributes.ts';
import { updateQueue } from '../queues/update-queue.ts';
import type { QueueContext } from '../queues/queue-registry.ts';
const ACTIONS_MAX = 7;
/** The actions that can be granted to accounts other than the queue's owner. */
const SHARED_ACTIONS: ReadonlySet<string> = new Set([
  '*',
  'ChangeMessageVisibility',
  'DeleteMessage',
  'GetQueueAttributes',
  'GetQueueUrl',
  'ListDeadLetterSourceQueues',
  'PurgeQueue',
  'ReceiveMessage',
  'SendMessage',
]);

/** AddPermission: adds a statement to the queue's Policy, which is only stored and returned. */
export const addPermission = operation<QueueContext>({
  name: 'AddPermission',
  access: onQueue('manage', 'effects'),
  input: structure({
    QueueUrl: scalar,
    Label: scalar,
    AWSAccountIds: flatList('AWSAccountId'),
    Actions: flatList('ActionName'),
  }),
  output: undefined,
  async run(call) {
    const label = readLabel(call.input);
    const accounts = textsOf(call.input, 'AWSAccountIds');
    const actions = textsOf(call.input, 'Actions');
    if (call.input['AWSAccountIds'] === undefined) throw missingParameter('AWSAccountIds');
    if (accounts.length === 0) throw invalidValue('[]', 'PrincipalId', 'Unable to verify.');
    if (actions.length === 0) throw missingParameter('Actions');
    for (const account of accounts) {
      if (!/^\d{12}$/.test(account)) throw invalidValue(account, 'PrincipalId', 'Unable to verify.');
    }
    if (actions.length > ACTIONS_MAX) {
      throw new AwsError(
        SQS_ERRORS.overLimit,
        `${actions.length} Actions were found, maximum allowed is ${ACTIONS_MAX}.`,
      );
    }
    for (const action of actions) {
      if (!SHARED_ACTIONS.has(action)) {
        throw invalidValue(
          `SQS:${action}`,
          'ActionName',
          'Only the queue owner is allowed to invoke this action.',
        );
      }
    }
    await updateQueue(call, (queue) => {
      const policy = withStatement(call.services.config, queue, { label, accounts, actions });
      return mergeChecked(queue, new Map([['Policy', policy]]));
    });
  },
});
