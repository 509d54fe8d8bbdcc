import { strictPoints } from '../../../core/strict/points.ts';

export const EVENTS_POINTS = strictPoints('EventBridge', {
  'events-second-bus-hop': {
    rule: "An event that came from another bus is not sent on to a third. It goes to the target's dead-letter queue, or is dropped.",
    otherwise: 'An event may pass five buses.',
    source:
      '[Events between buses](https://docs.aws.amazon.com/eventbridge/latest/userguide/eb-bus-to-bus.html)',
  },
  'events-reserved-source': {
    rule: '`PutEvents` fails an entry whose `Source` begins with `aws.`.',
    otherwise: 'It is accepted.',
    source: "AWS's error `NotAuthorizedForSourceException`",
  },
  'events-resource-length': {
    rule: "Each of an entry's `Resources` may have 2,048 characters.",
    otherwise: 'It is accepted.',
    source:
      '[PutEventsRequestEntry](https://docs.aws.amazon.com/eventbridge/latest/APIReference/API_PutEventsRequestEntry.html)',
  },
  'events-pattern-syntax': {
    rule: 'A pattern must not have an empty object, a CIDR block of one address, strings and numbers in one `anything-but`, an operand that a 64-bit float cannot hold, a `$or` that is malformed or has a reserved field name, or more than 1,000 combinations of `$or`.',
    otherwise: 'It is accepted.',
    source:
      "[Event Ruler](https://github.com/aws/event-ruler), and AWS's error `Or operator is producing over 1000 rule combinations`",
  },
  'events-pattern-size': {
    rule: "A rule's pattern may have 2,048 characters, which is the default quota.",
    otherwise: 'It may have 4,096.',
    source: '[Quotas](https://docs.aws.amazon.com/eventbridge/latest/userguide/eb-quota.html)',
  },
  'events-rule-quota': {
    rule: 'A bus may have 300 rules, which is the default quota.',
    otherwise: 'It may have 2,000.',
    source: '[Quotas](https://docs.aws.amazon.com/eventbridge/latest/userguide/eb-quota.html)',
  },
  'events-wildcard-rule-quota': {
    rule: 'A bus may have 30 rules with a `wildcard`.',
    otherwise: 'There is no limit.',
    source: '[Quotas](https://docs.aws.amazon.com/eventbridge/latest/userguide/eb-quota.html)',
  },
  'events-bus-quota': {
    rule: 'An account may have 100 buses of its own in a region, which is the default quota.',
    otherwise: 'A broker may have 10,000.',
    source: '[Quotas](https://docs.aws.amazon.com/eventbridge/latest/userguide/eb-quota.html)',
  },
  'events-reserved-bus-name': {
    rule: "A bus's name must not begin with `aws.`.",
    otherwise: 'It is accepted.',
    source: "AWS's error `EventBus name starting with 'aws.' is not valid`",
  },
  'events-bus-has-rules': {
    rule: '`DeleteEventBus` needs a bus without rules.',
    otherwise: 'It deletes the rules too.',
    source:
      '[DeleteEventBus](https://docs.aws.amazon.com/eventbridge/latest/APIReference/API_DeleteEventBus.html)',
  },
  'events-reserved-tag': {
    rule: "A tag's key must not begin with `aws:`.",
    otherwise: 'It is accepted.',
    source: '[Tags](https://docs.aws.amazon.com/eventbridge/latest/userguide/eb-tagging.html)',
  },
  'events-input-template': {
    rule: 'An `InputTemplate` must be JSON when each placeholder is `null`. Text needs quotes around it, and a placeholder cannot be a key.',
    otherwise: 'Text is delivered. In `dev`, malformed JSON is accepted, and fails at each delivery.',
    source:
      '[Input transformation](https://docs.aws.amazon.com/eventbridge/latest/userguide/eb-transform-target-input.html)',
  },
  'events-escaped-placeholder': {
    isWarning: true,
    rule: "An `InputTemplate` must not have a placeholder in the form `\\u003cid\\u003e`, which Terraform's `jsonencode` writes. AWS accepts it, but never fills it.",
    otherwise: 'It is accepted, and never filled.',
    source: '[jsonencode](https://developer.hashicorp.com/terraform/language/functions/jsonencode)',
  },
  'events-input-paths': {
    rule: "A JSON path must use dots, not `['name']`. A key of `InputPathsMap` has up to 256 letters, digits, hyphens and underscores.",
    otherwise: 'It is accepted.',
    source:
      '[InputTransformer](https://docs.aws.amazon.com/eventbridge/latest/APIReference/API_InputTransformer.html)',
  },
  'events-http-parameters': {
    rule: "The name and the value of a target's header or query parameter may each have 512 characters.",
    otherwise: 'It is accepted.',
    source:
      '[HttpParameters](https://docs.aws.amazon.com/eventbridge/latest/APIReference/API_HttpParameters.html)',
  },
  'events-target-role': {
    rule: 'In `PutTargets`, a bus, an API destination or a state machine needs a `RoleArn`, and so does a Kinesis stream whose rule has none.',
    otherwise: 'It is accepted.',
    source: "AWS's error `RoleArn is required for target`",
  },
  'events-target-own-bus': {
    rule: "A rule's target must not be its own bus.",
    otherwise: 'In `dev`, it is accepted, and each delivery fails.',
    source: "AWS's error `Source EventBus and Target EventBus must not be the same`",
  },
  'events-target-service': {
    rule: 'A target must not be a FIFO topic or an S3 bucket.',
    otherwise: 'It is accepted.',
    source: "AWS's error `SNS FIFO is not a supported service for a target`",
  },
  'events-dead-letter-queue': {
    rule: "A target's dead-letter queue must be a standard queue in the region of the rule.",
    otherwise: 'Any queue works.',
    source: '[Dead-letter queues](https://docs.aws.amazon.com/eventbridge/latest/userguide/eb-rule-dlq.html)',
  },
  'events-plain-http': {
    rule: '`CreateApiDestination`, `CreateConnection` and their updates need an HTTPS endpoint. Plain HTTP stays possible on `localhost` and loopback addresses, and in declarations.',
    otherwise: 'Plain HTTP works for any host.',
    source:
      '[API destinations](https://docs.aws.amazon.com/eventbridge/latest/userguide/eb-api-destinations.html)',
  },
});
