import { readBodyObject } from '../../../../base/body-json.ts';
import { isObject } from '../../../../base/json.ts';
import type { PostTarget } from './webhook-sender.ts';
import type { Handler } from '../../functions/handler.ts';
import { TIMEOUT_SECONDS_MAX } from '../../config/triggers-schema.ts';

/** Lets an SNS delivery worker invoke a function in place of posting a notification. */
export function lambdaTarget(handler: Handler): PostTarget {
  const timeoutMs = handler.waitMs() ?? TIMEOUT_SECONDS_MAX * 1000;
  return {
    outageCause: () => handler.outageCause,
    ready: (signal) => handler.untilAvailable(signal),
    async send({ headers, body }, { closing, stopping }) {
      if (!(await handler.slots.take(closing))) return { kind: 'aborted' };
      try {
        const event = snsEvent(headers['x-amz-sns-subscription-arn'] ?? '', body);
        const invocation = await handler.invoke(event, timeoutMs, stopping);
        if (invocation.kind === 'succeeded') return { kind: 'answered', status: invocation.status };
        if (invocation.kind === 'failed') return { ...invocation, kind: 'failed', allowed: true };
        if (invocation.kind === 'aborted') return invocation;
        // The function did not run, so the attempt does not use up a retry.
        return { kind: 'aborted' };
      } finally {
        handler.slots.release();
      }
    },
  };
}

/** Lambda's SNS event for a `Notification` document. The event spells the two links differently, and leaves out no field. */
function snsEvent(subscriptionArn: string, notification: string): string {
  const { SigningCertURL, UnsubscribeURL, ...fields } = readBodyObject(notification) ?? {};
  const Sns = {
    ...fields,
    Subject: fields['Subject'] ?? null,
    SigningCertUrl: SigningCertURL,
    UnsubscribeUrl: UnsubscribeURL,
    MessageAttributes: lambdaAttributes(fields['MessageAttributes']),
  };
  return JSON.stringify({
    Records: [{ EventSource: 'aws:sns', EventVersion: '1.0', EventSubscriptionArn: subscriptionArn, Sns }],
  });
}

/** SNS gives Lambda only the types `String` and `Binary`. `Number` and `String.Array` arrive as `String`. */
function lambdaAttributes(attributes: unknown): object {
  const entries = Object.entries(isObject(attributes) ? attributes : {}).map(([name, attribute]) => {
    const { Type, Value } = isObject(attribute) ? attribute : {};
    return [name, { Type: String(Type).startsWith('Binary') ? 'Binary' : 'String', Value }] as const;
  });
  return Object.fromEntries(entries);
}
