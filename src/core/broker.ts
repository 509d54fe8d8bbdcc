import { BrokerLife } from './broker-life.ts';
import type { BrokerOptions, OpenBroker } from './broker-types.ts';
import { LocalBroker } from './local-broker.ts';
import type { OutboxRouter } from './outbox/outbox-router.ts';
import { loadDefinitions } from './recovery/definitions.ts';
import { followedDefinitions } from './recovery/followed-definitions.ts';

export type { BrokerStats, BrokerOptions, OpenBroker } from './broker-types.ts';

/** Recovers the state from the journal and starts serving it. */
export async function openBroker(options: BrokerOptions): Promise<OpenBroker> {
  const { journal, afterReplay } = options;
  const life = new BrokerLife(options);
  try {
    if (options.definitions !== undefined) await loadDefinitions(life, options.definitions);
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
  outboxRouter ??= import('./outbox/outbox-router.ts').then((loaded) => loaded.OutboxRouter);
  return outboxRouter;
}
