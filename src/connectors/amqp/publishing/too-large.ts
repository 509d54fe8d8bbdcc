import type { StrictMode } from '../../../core/strict/strict-mode.ts';
import { RABBITMQ_4_DEFAULTS } from '../rabbitmq-versions.ts';
import { AMQP_POINTS } from '../strict-points.ts';

/** RabbitMQ's text for a message that is too large. It names the strict point if the limit is that point's. */
export function describeTooLarge(strict: StrictMode | undefined, bytes: number, bytesMax: number): string {
  const label =
    bytesMax === RABBITMQ_4_DEFAULTS.maxMessageSize
      ? strict?.label(AMQP_POINTS['rabbitmq-message-size'])
      : '';
  return `message size ${bytes} is larger than configured max size ${bytesMax}${label ?? ''}`;
}
