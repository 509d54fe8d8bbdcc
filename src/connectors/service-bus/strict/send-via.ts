/** Azure accepts a message that is sent via a queue to a disabled entity, and dead-letters it on the way. */
import type { StrictMode } from '../../../core/strict/strict-mode.ts';
import type { Entity } from '../entities/entity.ts';
import { SERVICE_BUS_POINTS } from './strict-points.ts';

const POINT = SERVICE_BUS_POINTS['servicebus-send-via-disabled'];

/** Whether sends via this entity may need its transfer dead-letter queue. */
export function mayDivert(strict: StrictMode, via: Entity): boolean {
  return via.kind === 'queue' && strict.enforces(POINT);
}

/** Whether a message for `destination` goes to the transfer dead-letter queue of `via` now. */
export function isDiverted(strict: StrictMode, via: Entity | undefined, destination: Entity): boolean {
  const { path, settings } = destination;
  if (via?.kind !== 'queue' || !['Disabled', 'SendDisabled'].includes(settings.status)) return false;
  return strict.applies(
    POINT,
    path,
    `'${path}' is disabled. Azure would accept a send via '${via.path}', and put it into the transfer dead-letter queue.`,
  );
}
