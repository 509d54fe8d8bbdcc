import type { LeaseToken } from '../../../core/queue-types.ts';
import { nativeText } from '../errors.ts';
import type { NativeService } from '../service.ts';
import type { PlainCause } from '../../../core/lease-ends.ts';

/** Requeues a stream's unsettled messages in the background. Those that were never sent keep their places. */
export function requeueUnsettled(
  { ownBroker, log, sessions }: NativeService,
  tokens: readonly LeaseToken[],
  cause: PlainCause,
): void {
  if (tokens.length === 0) return;
  const to = cause === 'unsent' ? 'origin' : 'tail';
  const requeued = ownBroker.settle({ tokens, settlement: { kind: 'nack', to, cause } });
  const warn = (caught: unknown): void =>
    log.warn('Failed to requeue the messages of a closed stream', {
      messages: tokens.length,
      error: nativeText(caught),
    });
  sessions.supervise(requeued.then(() => undefined, warn));
}
