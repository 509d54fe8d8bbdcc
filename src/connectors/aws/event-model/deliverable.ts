// Targets that Polymq cannot deliver to. `serve` refuses them, and `dev` accepts them so that a whole stack can be deployed.
import type { AwsContext } from '../shared/context.ts';
import { destinationOf, type TargetDescription } from './target.ts';

/** Why nothing can reach the target, and what to do about it. Undefined for one that is at most missing for now, such as a queue. */
export function undeliverableReason(
  { config, functions }: AwsContext,
  { Arn }: TargetDescription,
): string | undefined {
  const { kind, key } = destinationOf(config, Arn);
  if (kind === 'other')
    return 'Polymq cannot deliver to this kind of target, only to SQS, SNS, buses, functions and API destinations';
  if (kind === 'function' && functions?.find(key) === undefined)
    return `the function '${key}' is not in the configuration's list \`functions\``;
  return undefined;
}

/** Throws the error of `refuse` for a target that could get no message, unless `CONNECTORS_AWS_CAPTURE_DELIVERIES` accepts it. */
export function requireDeliverable(
  services: AwsContext,
  target: TargetDescription,
  refuse: (message: string) => Error,
): void {
  const { config, relaxed, log } = services;
  const reason = undeliverableReason(services, target);
  if (reason === undefined) return;
  const problem = `The target ${target.Arn} would get no messages: ${reason}.`;
  if (!config.captureDeliveries) throw refuse(`${problem} Remove the target, or send to a queue instead.`);
  log.warn(`${problem} Polymq will dead-letter or drop its messages`, { target: target.Arn });
  relaxed.warn('CONNECTORS_AWS_CAPTURE_DELIVERIES', true, problem);
}
