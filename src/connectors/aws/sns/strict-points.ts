import { strictPoints } from '../../../core/strict/points.ts';

export const SNS_POINTS = strictPoints('SNS', {
  'sns-topic-missing': {
    rule: '`Subscribe` needs a topic that exists.',
    otherwise: 'With `CONNECTORS_AWS_LENIENT`, as in `dev`, it creates the topic.',
    source: "AWS's error `Topic does not exist`",
  },
  'sns-filter-keys': {
    isWarning: true,
    rule: 'A filter policy may have five keys. Nested keys and those in `$or` count. Versions of the source disagree about that.',
    otherwise: 'Only the keys at the top level count.',
    source:
      '[Filter policy constraints](https://docs.aws.amazon.com/sns/latest/dg/subscription-filter-policy-constraints.html)',
  },
  'sns-filter-wildcards': {
    rule: 'The wildcards of a filter policy may have a complexity of 100 points.',
    otherwise: 'It is accepted.',
    source:
      '[Filter policy constraints](https://docs.aws.amazon.com/sns/latest/dg/subscription-filter-policy-constraints.html)',
  },
  'sns-filter-number': {
    isWarning: true,
    rule: 'The bounds of `numeric` must lie between -1,000,000,000 and 1,000,000,000. The source does not say that AWS refuses others.',
    otherwise: 'Any number is accepted.',
    source:
      '[Filter policy constraints](https://docs.aws.amazon.com/sns/latest/dg/subscription-filter-policy-constraints.html)',
  },
  'sns-dead-letter-queue-region': {
    rule: "The ARN of a subscription's dead-letter queue must have the region of the subscription.",
    otherwise: 'It is accepted.',
    source: '[Dead-letter queues](https://docs.aws.amazon.com/sns/latest/dg/sns-dead-letter-queues.html)',
  },
  'sns-message-structure-keys': {
    isWarning: true,
    rule: 'A message with `MessageStructure=json` must not repeat a key. AWS documents this rule, but accepts such a message.',
    otherwise: 'The last value counts.',
    source: '[Publish](https://docs.aws.amazon.com/sns/latest/api/API_Publish.html)',
  },
  'sns-unsubscribe-confirmation': {
    rule: 'An endpoint gets an `UnsubscribeConfirmation` only after an unsigned request, such as its `UnsubscribeURL`.',
    otherwise: 'It also gets one after a signed `Unsubscribe`.',
    source: '[Unsubscribe](https://docs.aws.amazon.com/sns/latest/api/API_Unsubscribe.html)',
  },
  'sns-raw-characters': {
    rule: "A raw message with characters that SQS forbids does not reach a queue. It goes to the subscription's dead-letter queue, or is dropped.",
    otherwise: 'It arrives in base64.',
    source:
      '[SendMessage](https://docs.aws.amazon.com/AWSSimpleQueueService/latest/APIReference/API_SendMessage.html)',
  },
  'sns-raw-http-attributes': {
    rule: 'A raw HTTP delivery has no message attributes.',
    otherwise: 'They arrive as `x-amz-sns-attr-` headers.',
    source:
      '[Raw message delivery](https://docs.aws.amazon.com/sns/latest/dg/sns-large-payload-raw-message-delivery.html)',
  },
});
