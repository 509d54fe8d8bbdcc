import type { QueueName } from '../../steps.ts';
import type { Selection } from '../selection.ts';

/** Something in which the two brokers differ, or that cannot be read. */
export interface Finding {
  /** It says what to do. */
  readonly text: string;
  /** Set if it can lose or misroute messages. */
  readonly risk?: Risk;
}

export interface Risk {
  /** For `--accept`. */
  readonly name: string;
  /** Their messages stay in RabbitMQ until it is accepted. */
  readonly queues: readonly QueueName[];
  /** It concerns only messages that move, so it is no reason to fail once these queues are empty. */
  readonly endsWithBacklog?: true;
}

export type RiskyFinding = Required<Finding>;

/** The risk of forwarding without RabbitMQ's statistics. */
export const POLLING_RISK = 'polling';

export const UNSURE_DEAD_LETTERS =
  'no policy can raise its delivery limit, and its dead-letter exchange may not keep them. Bind a queue without limits there that gets every dead letter';

export function lastDeliveryRisk(queue: QueueName): Risk {
  return { name: riskName('last-delivery', queue), queues: [queue], endsWithBacklog: true };
}

export function riskName(kind: string, { vhost, name }: QueueName): string {
  return `${kind}:${vhost === '/' ? '' : `${vhost}/`}${name}`;
}

export function unaccepted(findings: readonly Finding[], selection: Selection): readonly RiskyFinding[] {
  return findings.filter(
    (one): one is RiskyFinding => one.risk !== undefined && !selection.accepts(one.risk.name),
  );
}

export function acceptOption({ name }: Risk): string {
  return `--accept ${/^[\w:./-]+$/.test(name) ? name : `'${name.replaceAll("'", "'\\''")}'`}`;
}

export function describeRisk({ text, risk }: RiskyFinding): string {
  return `${text} (${acceptOption(risk)})`;
}
