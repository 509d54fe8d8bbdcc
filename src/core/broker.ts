import { BrokerLife } from './broker-life.js';
import type { BrokerOptions, OpenBroker } from './broker-types.js';
import { LocalBroker } from './local-broker.js';
import type { PostOffice } from './outbox/outbox-router.js';

export type { BrokerFigures, BrokerOptions, OpenBroker } from './broker-types.js';

/** Recovers the state from the journal and starts serving it. */
export async function openBroker(options: BrokerOptions): Promise<OpenBroker> {
  const { journal } = options;
  const life = new BrokerLife(options);
  try {
    await life.recover(options.neighbours === undefined ? undefined : await loadPostOffice());
  } catch (caught) {
    await journal.close();
    throw caught;
  }
  return new LocalBroker(life);
}

let postOffice: Promise<typeof PostOffice> | undefined;

/** Only partitions with neighbours have one, and code that is loaded stays in memory. */
function loadPostOffice(): Promise<typeof PostOffice> {
  postOffice ??= import('./outbox/outbox-router.js').then((loaded) => loaded.PostOffice);
  return postOffice;
}
