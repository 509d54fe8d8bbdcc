import { SQS_OPERATIONS } from '../../../src/connectors/aws/sqs/operations/index.ts';
import { audited, failing, filtered, guarded, keep, until, type Protocol } from '../sample.ts';
import { arn, declarations, explain, queue, sqs } from './aws.ts';

const on = (operation: string, input: object = {}) => sqs(operation, { QueueUrl: '$a', ...input });
const redrive = (to: string) => ({
  RedrivePolicy: JSON.stringify({ deadLetterTargetArn: arn('sqs', to), maxReceiveCount: 2 }),
});

const send = on('SendMessage', { MessageBody: '$secret' });
const filled = [queue('$a'), send];
const leased = [
  ...filled,
  keep({ receipt: 'Messages.0.ReceiptHandle' }, on('ReceiveMessage', { VisibilityTimeout: 600 })),
];
const receipt = { Id: 'one', ReceiptHandle: '$receipt', VisibilityTimeout: 0 };
const permit = on('AddPermission', { Label: 'l', AWSAccountIds: ['111111111111'], Actions: ['SendMessage'] });
const withSource = [queue('$a'), queue('$b', redrive('$a'))];
const source = { SourceArn: arn('sqs', '$a') };
const moved = [
  ...withSource,
  keep({ task: 'TaskHandle' }, sqs('StartMessageMoveTask', source)),
  until(/COMPLETED/, sqs('ListMessageMoveTasks', source)),
];

export const SQS: Protocol = {
  name: 'SQS',
  operations: declarations(SQS_OPERATIONS),
  refusal: /^AccessDenied/,
  explain,
  samples: [
    guarded('manage sqs.$a', queue('$a')),
    guarded('any sqs.$a', sqs('CreateQueue', { QueueName: '$a' }), ...filled),
    guarded('manage+read sqs.$a, write sqs.$b', queue('$a', redrive('$b')), queue('$b')),
    guarded('manage sqs.$a', on('SetQueueAttributes', { Attributes: { VisibilityTimeout: '5' } }), ...filled),
    guarded(
      'manage+read sqs.$a, write sqs.$b',
      on('SetQueueAttributes', { Attributes: redrive('$b') }),
      ...filled,
      queue('$b'),
    ),
    guarded('manage sqs.$a', on('DeleteQueue'), ...filled),
    guarded('manage sqs.$a', permit, queue('$a')),
    guarded('manage sqs.$a', on('RemovePermission', { Label: 'l' }), queue('$a'), permit),
    guarded('manage sqs.$b', on('TagQueue', { QueueUrl: '$b', Tags: { x: 'y' } }), ...withSource),
    guarded('manage sqs.$a', on('UntagQueue', { TagKeys: ['note'] }), queue('$a')),
    guarded('any sqs.$a', on('ListQueueTags'), queue('$a')),
    guarded('any sqs.$a', on('GetQueueAttributes', { AttributeNames: ['All'] }), queue('$a')),
    guarded('any sqs.$a', sqs('GetQueueUrl', { QueueName: '$a' }), queue('$a')),
    guarded('any sqs.$a', on('ListDeadLetterSourceQueues'), ...withSource),
    filtered('any sqs.$a', sqs('ListQueues'), queue('$a')),
    guarded('write sqs.$a', send, queue('$a')),
    guarded(
      'write sqs.$a',
      on('SendMessageBatch', { Entries: [{ Id: 'one', MessageBody: 'x' }] }),
      queue('$a'),
    ),
    guarded('read sqs.$a', on('ReceiveMessage'), ...filled),
    audited(guarded('read sqs.$a', on('PurgeQueue'), ...filled)),
    ...['DeleteMessage', 'ChangeMessageVisibility'].flatMap((name) => [
      guarded('read sqs.$a', on(name, receipt), ...leased),
      guarded('read sqs.$a', on(`${name}Batch`, { Entries: [receipt] }), ...leased),
    ]),
    guarded('read+write sqs.$a, write sqs.$b', sqs('StartMessageMoveTask', source), ...withSource),
    guarded(
      'read+write sqs.$a, write sqs.$c',
      sqs('StartMessageMoveTask', { ...source, DestinationArn: arn('sqs', '$c') }),
      ...withSource,
      send,
      queue('$c'),
    ),
    guarded('any sqs.$a', sqs('ListMessageMoveTasks', source), ...moved),
    // A running task would change the state by itself. The handle has the queue's name in it.
    guarded(
      'write sqs.$a',
      failing(
        /^(ResourceNotFound|Unsupported)/,
        sqs('CancelMessageMoveTask', { TaskHandle: '$task', ...source }),
      ),
      ...moved,
    ),
  ],
};
