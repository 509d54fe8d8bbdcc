import { dismissConsumers } from '../../../transport/net/consumers-first.ts';
import type { Connector } from '../connector.ts';

/** A single node's broker, or a cluster's node. */
export interface StoppingCore {
  beginStop(): void;
  drain(): void;
}

export interface StopParts {
  readonly connectors: readonly Connector[];
  readonly core: StoppingCore | undefined;
  /** Drains all connectors, each for `graceMs` at most. */
  readonly drainConnectors: (graceMs: number) => Promise<void>;
}

/** A graceful stop: end deliveries, store what clients send until their connections close, and only then drain the core. */
export async function stopInPhases(
  { connectors, core, drainConnectors }: StopParts,
  graceMs: number,
): Promise<void> {
  for (const connector of connectors) connector.stopAccepting();
  const peers = (): ReturnType<Connector['peers']> => connectors.flatMap((one) => [...one.peers()]);
  // A consumer whose connection the broker closes must not take an auto-delete queue with it.
  const spentMs = await dismissConsumers(peers, graceMs, () => core?.beginStop());
  const closed = drainConnectors(graceMs - spentMs);
  // Once more, for the long polls that began while the consumers left.
  core?.beginStop();
  await closed;
  core?.drain();
}
