import { BrokerLife } from './broker-life.js';
import type { BrokerOptions, OpenBroker } from './broker-types.js';
import { LocalBroker } from './local-broker.js';
import type { OutboxRouter } from './outbox/outbox-router.js';
import { loadDefinitions } from './recovery/definitions.js';
import { followedDefinitions } from './recovery/followed-definitions.js';

export type { BrokerStats, BrokerOptions, OpenBroker } from './broker-types.js';

/** Recovers the state from the journal and starts serving it. */
export async function openBroker(options: BrokerOptions): Promise<OpenBroker> {
  const { journal, afterReplay } = options;
  const life = new BrokerLife(options);
  try {
    if (options.definitions !== undefined) loadDefinitions(life, options.definitions);
    options.beforeReplay?.(() => followedDefinitions(life, journal));
    await life.recover(
      options.peerPartitions === undefined ? undefined : await loadOutboxRouter(),
      afterReplay && (() => afterReplay(new LocalBroker(life))),
    );
  } catch (caught) {
    await journal.close();
    throw caught;
  }
  return new LocalBroker(life);
}

let outboxRouter: Promise<typeof OutboxRouter> | undefined;

/** Loads the outbox router on first use. Only partitions with peers need the router, and code that is loaded stays in memory. */
function loadOutboxRouter(): Promise<typeof OutboxRouter> {
  outboxRouter ??= import('./outbox/outbox-router.js').then((loaded) => loaded.OutboxRouter);
  return outboxRouter;
}
