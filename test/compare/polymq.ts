import { join } from 'node:path';
import { Cluster } from '../rig/deployments/cluster.js';
import type { Environment } from '../rig/deployments/program.js';
import { SingleProcess } from '../rig/deployments/single-process.js';
import { takeInternalErrors } from '../support/harness/internal-errors.js';
import type { Server } from './suite.js';

/** The controller, and one for each node. */
const PARTITIONS = 4;
/** A node that a busy machine starves must not lose its partitions, because the comparison is of a healthy cluster. */
const LEASE_MS = 30_000;

/** Starts one node or three. `build` is the folder of another built checkout. */
export async function startPolymq(
  environment: Environment,
  isCluster: boolean,
  build?: string,
): Promise<Server> {
  const program = build === undefined ? undefined : [join(build, 'dist/app/main.js')];
  const deployment = isCluster
    ? new Cluster({
        program,
        environment: { ...environment, NATS_LEASE_MS: String(LEASE_MS) },
        partitions: PARTITIONS,
        servers: 1,
      })
    : new SingleProcess({ program, environment: { ...environment, CONNECTORS_AMQP_MANAGEMENT_PORT: '0' } });
  try {
    await deployment.start();
  } catch (error) {
    await deployment.close();
    throw error;
  }
  return {
    endpoints: deployment.nodes,
    problems: () => [
      ...takeInternalErrors(),
      ...deployment.programs.flatMap(({ crashed, output }) =>
        crashed === undefined ? [] : [[crashed, ...output].join('\n')],
      ),
    ],
    stop: () => deployment.close(),
  };
}
