import type { LeaseToken } from '../../../core/queue-types.js';
import { nativeText } from '../errors.js';
import type { NativeService } from '../service.js';

/** Requeues a stream's unsettled messages in the background. Their deliveries count. */
export function requeueUnsettled(
  { ownBroker, log, sessions }: NativeService,
  tokens: readonly LeaseToken[],
): void {
  const requeued = ownBroker.settle({ tokens, settlement: { kind: 'nack', to: 'tail' } });
  const warn = (caught: unknown): void =>
    log.warn('Failed to requeue the messages of a closed stream', {
      messages: tokens.length,
      error: nativeText(caught),
    });
  sessions.supervise(requeued.then(() => undefined, warn));
}
