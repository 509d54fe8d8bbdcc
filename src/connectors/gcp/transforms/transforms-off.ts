import { BrokerError } from '../../../core/errors.ts';
import type { GcpConfig } from '../config.ts';
import type { SubscriptionInfo } from '../registry/records.ts';

/** The error for anything that needs a transform while transforms are turned off. `what` says what failed. */
export function transformsOff(what: string): BrokerError {
  return new BrokerError(
    'precondition',
    `${what}: message transforms are turned off on this server. ` +
      'Remove or disable the transforms, or set CONNECTORS_PUB_SUB_TRANSFORMS=true.',
  );
}

/**
 * Whether the subscription must keep its messages, because its transforms cannot run. Delivering them unchanged would alter
 * what subscribers get, and nacking them would use up their delivery attempts.
 */
export function isHeldByTransforms(
  config: Pick<GcpConfig, 'transforms'>,
  { resource }: SubscriptionInfo,
): boolean {
  return !config.transforms && resource.messageTransforms.some(({ disabled }) => !disabled);
}

/** Throws `precondition` if the subscription must keep its messages. */
export function requireDeliverable(config: Pick<GcpConfig, 'transforms'>, info: SubscriptionInfo): void {
  if (isHeldByTransforms(config, info)) throw transformsOff(`Cannot receive from subscription '${info.id}'`);
}
