import { strictPoints } from '../../../../core/strict/points.ts';

export const SCHEDULER_POINTS = strictPoints('EventBridge Scheduler', {
  'scheduler-start-date': {
    rule: 'The `StartDate` of an enabled recurring schedule must not be more than five minutes ago, in real time. Declared schedules are exempt.',
    otherwise: 'It is accepted.',
    source: "AWS's error `The StartDate you specify cannot be earlier than 5 minutes ago`",
  },
  'scheduler-never-fires': {
    rule: 'A recurring schedule must have a time in the future, in real time. Declared schedules are exempt.',
    otherwise: 'It is accepted, and never fires.',
    source: "AWS's error `it will never schedule an invocation`",
  },
  'scheduler-role-arn': {
    rule: '`RoleArn` must be the ARN of an IAM role.',
    otherwise: 'Any ARN is accepted.',
    source: '[Target](https://docs.aws.amazon.com/scheduler/latest/APIReference/API_Target.html)',
  },
  'scheduler-input-json': {
    rule: 'The `Input` for a function, a state machine or a bus must be JSON.',
    otherwise: 'It is accepted, for a bus only in `dev`.',
    source: '[Target](https://docs.aws.amazon.com/scheduler/latest/APIReference/API_Target.html)',
  },
  'scheduler-escaped-placeholder': {
    isWarning: true,
    rule: "`Input` must not have a placeholder in the form `\\u003caws.scheduler.execution-id\\u003e`, which Terraform's `jsonencode` writes. AWS accepts it, but never fills it.",
    otherwise: 'It is accepted, and never filled.',
    source: '[jsonencode](https://developer.hashicorp.com/terraform/language/functions/jsonencode)',
  },
  'scheduler-target-service': {
    rule: 'A bucket or a DynamoDB table needs a universal target, and the action of a universal target begins in lower case.',
    otherwise: 'In `dev`, it is accepted, and gets nothing.',
    source: "AWS's error `dynamodb is not a supported service for a target`",
  },
  'scheduler-sqs-parameters': {
    rule: 'Only a queue takes `SqsParameters`.',
    otherwise: 'A FIFO topic uses them, and other targets ignore them.',
    source: "AWS's error `Parameters SqsParameters not supported for the target`",
  },
  'scheduler-reserved-source': {
    rule: '`EventBridgeParameters.Source` must not begin with `aws.`.',
    otherwise: 'It is accepted.',
    source:
      '[EventBridgeParameters](https://docs.aws.amazon.com/scheduler/latest/APIReference/API_EventBridgeParameters.html)',
  },
  'scheduler-dead-letter-queue': {
    rule: "A schedule's dead-letter queue must be a standard queue.",
    otherwise: 'A FIFO queue works too.',
    source:
      '[DeadLetterConfig](https://docs.aws.amazon.com/scheduler/latest/APIReference/API_DeadLetterConfig.html)',
  },
  'scheduler-empty-tag': {
    rule: "The value of a group's tag must not be empty.",
    otherwise: 'It is accepted.',
    source: '[Tag](https://docs.aws.amazon.com/scheduler/latest/APIReference/API_Tag.html)',
  },
  'scheduler-jump-retention': {
    rule: "A jump of the clock fires each schedule and scheduled rule at its own time, so a queue's retention deletes old messages during a long jump.",
    otherwise:
      'In a jump of more than four days, the older times fire one day before its end, and their messages survive.',
    source: '[Test with the clock](reference/scheduler.md#test-with-the-clock)',
  },
});
