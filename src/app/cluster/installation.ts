// Keeps two installations that share NATS servers and a NATS_NAME from becoming one cluster. See docs/adr/0105.
import { BrokerError } from '../../core/errors.ts';
import { isStreamMissing } from '../../journal/jetstream/index.ts';
import type { Config } from '../settings.ts';
import type { Records } from './inventory/records.ts';

/** Rejects with `precondition` if the cluster belongs to another installation. It only reads. */
export async function refuseOtherInstallation(records: Records, config: Config): Promise<void> {
  if (config.nats.installation === '') return;
  const recorded = await records.installation.read().catch((error: unknown) => {
    // A new cluster has no bucket yet.
    if (isStreamMissing(BrokerError.from(error).cause)) return undefined;
    throw error;
  });
  requireOwn(recorded, config);
}

/** Makes the cluster this installation's, if it has none. Rejects if another has been quicker. The bucket must exist. */
export async function recordInstallation(records: Records, config: Config): Promise<void> {
  const { installation } = config.nats;
  if (installation === '') return;
  await records.installation.update((recorded) => {
    requireOwn(recorded, config);
    return recorded === undefined ? installation : undefined;
  });
}

function requireOwn(owner: string | undefined, { nats }: Config): void {
  if (owner === undefined || owner === nats.installation) return;
  throw new BrokerError(
    'precondition',
    `Cannot join the cluster ${nats.name}: it belongs to the installation ${owner}, and this node belongs to ${nats.installation}. ` +
      `For a separate cluster on the same NATS servers, set NATS_NAME to another name. To join this cluster, set NATS_INSTALLATION=${owner}`,
  );
}
