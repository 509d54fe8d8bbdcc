// Keeps two installations that share NATS servers and a NATS_NAME from becoming one cluster. See docs/adr/0105.
import { endpointsOf } from '../../cluster/layout.ts';
import { BrokerError } from '../../core/errors.ts';
import { isStreamMissing } from '../../journal/jetstream/index.ts';
import { enabledConnectors } from '../serving/connectors.ts';
import type { Config } from '../settings.ts';
import type { Records } from './inventory/records.ts';

/** How the name of a Kubernetes Service ends, as the Helm chart writes it. */
const SERVICE_SUFFIX = '.svc';

/** Rejects with `precondition` if the cluster belongs to another installation. It only reads. */
export async function refuseOtherInstallation(records: Records, config: Config): Promise<void> {
  if (config.nats.installation === '') return;
  const recorded = await records.installation.read().catch((error: unknown) => {
    // A new cluster has no bucket yet.
    if (isStreamMissing(BrokerError.from(error).cause)) return undefined;
    throw error;
  });
  requireOwn(recorded ?? (await unrecordedOwner(records, config)), config);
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

/** Nodes of 0.7.0 record no installation, but its chart makes them advertise the name of their Service. */
async function unrecordedOwner(records: Records, config: Config): Promise<string | undefined> {
  const services = (await records.members())
    .flatMap((member) => Object.values(endpointsOf(member)))
    .map(({ host }) => host)
    .filter((host) => host.endsWith(SERVICE_SUFFIX));
  const ownHosts = enabledConnectors(config)
    .flatMap((connector) => connector.listeners(config))
    .map(({ advertised }) => advertised?.host);
  const isOwn = (host: string): boolean => host === config.nats.installation || ownHosts.includes(host);
  return services.some(isOwn) ? undefined : services[0];
}

function requireOwn(owner: string | undefined, { nats }: Config): void {
  if (owner === undefined || owner === nats.installation) return;
  throw new BrokerError(
    'precondition',
    `Cannot join the cluster ${nats.name}: it belongs to the installation ${owner}, and this node belongs to ${nats.installation}. ` +
      `For a separate cluster on the same NATS servers, set NATS_NAME to another name. To join this cluster, set NATS_INSTALLATION=${owner}`,
  );
}
