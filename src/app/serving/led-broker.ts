import type { Definitions } from '../../core/recovery/definitions.ts';
import type { LedBroker } from '../../ops/declarations/types.ts';
import type { InstanceParts } from '../instance.ts';
import type { Serving } from './serving.ts';

/** A node's broker as the reconciler needs it. `definitions` reads those that it has now. */
export function ledBroker(parts: InstanceParts, serving: Serving, definitions: () => Definitions): LedBroker {
  return {
    live: serving.target(),
    withScratch: async (use) => (await import('./rehearsal.ts')).withScratch(parts, definitions(), use),
    isDisposable: parts.config.store.engine === 'memory' && parts.journal === undefined,
    hasMessages: true,
  };
}
