import { strictPoints } from '../../../core/strict/points.ts';

export const MODEL_POINTS = strictPoints('All AWS services', {
  'aws-request-model': {
    rule: "A request to SQS, SNS, EventBridge or Scheduler must keep to the required members, lengths, ranges, patterns and enumerations of AWS's service model. That includes the parameters of targets that Polymq lacks, such as `EcsParameters`.",
    otherwise: 'Only the values that Polymq depends on are checked, and there is no warning.',
    source: "[botocore's service models](https://github.com/boto/botocore/tree/develop/botocore/data)",
  },
});
