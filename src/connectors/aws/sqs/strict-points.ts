import { strictPoints } from '../../../core/strict/points.ts';

export const SQS_POINTS = strictPoints('SQS', {
  'sqs-dead-letter-queue-missing': {
    rule: 'The dead-letter queue of a `RedrivePolicy` must exist.',
    otherwise: 'With `CONNECTORS_AWS_LENIENT`, as in `dev`, it may be created later.',
    source: "AWS's error `Dead letter target does not exist`",
  },
  'sqs-dead-letter-queue-type': {
    rule: 'A FIFO queue needs a FIFO dead-letter queue, and a standard queue a standard one.',
    otherwise: 'With `CONNECTORS_AWS_LENIENT`, as in `dev`, either type works.',
    source:
      '[SetQueueAttributes](https://docs.aws.amazon.com/AWSSimpleQueueService/latest/APIReference/API_SetQueueAttributes.html)',
  },
  'sqs-dead-letter-queue-region': {
    rule: 'The ARN of a dead-letter queue must have the region of its source.',
    otherwise: 'Without namespaces, the region is ignored.',
    source:
      '[Dead-letter queues](https://docs.aws.amazon.com/AWSSimpleQueueService/latest/SQSDeveloperGuide/sqs-dead-letter-queues.html)',
  },
  'sqs-dead-letter-retention': {
    rule: "The retention period of a standard queue's dead letter counts from its first send, so it may expire as it arrives.",
    otherwise: 'It counts from its arrival in the dead-letter queue, as for FIFO queues.',
    source:
      '[Dead-letter queues](https://docs.aws.amazon.com/AWSSimpleQueueService/latest/SQSDeveloperGuide/sqs-dead-letter-queues.html)',
  },
  'sqs-dead-letter-at-receive': {
    rule: 'A message is dead-lettered by the receive that would exceed `maxReceiveCount`, so it stays in a queue that nobody polls.',
    otherwise: 'It is dead-lettered when its last delivery ends, without a warning.',
    source:
      '[SetQueueAttributes](https://docs.aws.amazon.com/AWSSimpleQueueService/latest/APIReference/API_SetQueueAttributes.html)',
  },
  'sqs-deduplication-scope': {
    rule: 'A `DeduplicationScope` that `SetQueueAttributes` changes applies after 60 seconds, the longest that AWS documents.',
    otherwise: 'It applies at once.',
    source:
      "[SetQueueAttributes](https://docs.aws.amazon.com/AWSSimpleQueueService/latest/APIReference/API_SetQueueAttributes.html), and LocalStack's recordings of AWS",
  },
  'sqs-policy-quota': {
    rule: 'A statement of a queue policy may have 50 principals and 10 conditions.',
    otherwise: 'It is accepted.',
    source:
      '[Policy quotas](https://docs.aws.amazon.com/AWSSimpleQueueService/latest/SQSDeveloperGuide/quotas-policies.html)',
  },
  'sqs-sender-policy': {
    rule: "A queue's `Policy` must [allow the topic or rule](reference/aws.md#queue-policies) that sends to it. If not, the message goes to the sender's dead-letter queue, or is dropped.",
    otherwise: 'It is delivered.',
    source:
      '[Subscribing a queue](https://docs.aws.amazon.com/sns/latest/dg/subscribe-sqs-queue-to-sns-topic.html)',
  },
  'sqs-purged-recently': {
    rule: 'A queue can be purged once in 60 seconds. Setting `CONNECTORS_AWS_PURGE_WAIT_SECONDS` overrides this.',
    otherwise: 'In `dev`, it can be purged at any time.',
    source:
      '[PurgeQueue](https://docs.aws.amazon.com/AWSSimpleQueueService/latest/APIReference/API_PurgeQueue.html)',
  },
  'sqs-deleted-recently': {
    rule: "A deleted queue's name is blocked for 60 seconds, or until a reset. Setting `CONNECTORS_AWS_RECREATE_WAIT_SECONDS` overrides this.",
    otherwise: 'The name is free at once.',
    source:
      '[DeleteQueue](https://docs.aws.amazon.com/AWSSimpleQueueService/latest/APIReference/API_DeleteQueue.html)',
  },
});
