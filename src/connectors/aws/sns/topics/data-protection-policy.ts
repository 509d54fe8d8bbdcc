import { tryParseBoundedObject } from '../../../../base/json-depth.ts';
import type { AwsContext } from '../../shared/context.ts';
import { invalidSnsParameter } from '../../shared/errors.ts';
import { TOPIC_KIND, type TopicRecord } from './topic-registry.ts';

const POLICY_BYTES_MAX = 30_720;

export const NOT_ENFORCED =
  'Polymq does not enforce SNS data protection policies, so subscribers would get the messages that the policy denies or masks.';

/** Throws InvalidParameter, unless `CONNECTORS_AWS_CAPTURE_DELIVERIES` accepts a valid policy. That is then stored and returned verbatim. */
export function readDataProtectionPolicy(text: string, { config, relaxed, log }: AwsContext): string {
  const policy = tryParseBoundedObject(text);
  if (policy === undefined || Buffer.byteLength(text) > POLICY_BYTES_MAX) {
    throw invalidSnsParameter(
      `DataProtectionPolicy Reason: must be a JSON map of at most ${POLICY_BYTES_MAX} bytes`,
    );
  }
  if (!config.captureDeliveries)
    throw invalidSnsParameter(`DataProtectionPolicy Reason: ${NOT_ENFORCED} Remove the policy`);
  log.warn(NOT_ENFORCED);
  relaxed.warn('CONNECTORS_AWS_CAPTURE_DELIVERIES', true, 'A topic has a data protection policy.');
  return text;
}

/** A policy that an earlier release has stored stays, because refusing its topic's publishes would stop the application. */
export function warnOfStoredPolicies({ broker, config, log }: AwsContext): void {
  if (config.captureDeliveries) return;
  for (const { key: topic, value } of broker.registry.list<TopicRecord>(TOPIC_KIND))
    if (value.dataProtectionPolicy !== undefined)
      log.warn(`${NOT_ENFORCED} Remove this topic's policy with an empty PutDataProtectionPolicy`, { topic });
}
