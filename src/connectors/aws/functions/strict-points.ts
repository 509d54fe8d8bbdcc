import { strictPoints } from '../../../core/strict/points.ts';

export const FUNCTION_POINTS = strictPoints('Lambda functions', {
  'function-error': {
    rule: 'A function that fails behind EventBridge, Scheduler, SNS or a bucket runs again after one minute and after two more. Then the event is dropped. The retry policy and the dead-letter queue of the target or subscription do not apply.',
    otherwise: "They apply, so a rule's function runs up to 186 times.",
    source:
      '[Asynchronous invocation](https://docs.aws.amazon.com/lambda/latest/dg/invocation-async-error-handling.html)',
  },
});
