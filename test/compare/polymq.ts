import { join } from 'node:path';
import type { Effects } from '../explorer/variations/effects.ts';
import { loginOf, preloadFlags, variedEnvironment } from '../explorer/variations/start.ts';
import type { Variation } from '../explorer/variations/table.ts';
import { Cluster } from '../support/deployments/cluster.ts';
import type { Environment } from '../support/deployments/program.ts';
import { SingleProcess } from '../support/deployments/single-process.ts';
import { programArguments } from '../support/broker/process.ts';
import { temporaryFolder } from '../support/harness/folder.ts';
import { takeInternalErrors } from '../support/harness/internal-errors.ts';
import type { Server } from './suite.ts';

/** The controller, and one for each node. */
const PARTITIONS = 4;
/** A node that a busy machine starves must not lose its partitions, because the comparison is of a healthy cluster. */
const LEASE_MS = 30_000;

/** Starts one node or three. `build` is the folder of another built checkout. */
export async function startPolymq(
  settings: Environment,
  isCluster: boolean,
  build?: string,
  varied?: { readonly variations: readonly Variation[] | undefined; readonly effects: Effects },
): Promise<Server> {
  const folder = temporaryFolder();
  const effectsFile = join(folder.path, 'effects');
  const environment = { ...settings, ...variedEnvironment(varied?.variations) };
  const main = build === undefined ? programArguments() : [join(build, 'dist/app/main.js')];
  const program = [...preloadFlags(varied?.variations, effectsFile), ...main];
  const deployment = isCluster
    ? new Cluster({
        program,
        environment: { ...environment, NATS_LEASE_MS: String(LEASE_MS) },
        partitions: PARTITIONS,
        servers: 1,
      })
    : new SingleProcess({ program, environment: { ...environment, CONNECTORS_AMQP_MANAGEMENT_PORT: '0' } });
  const stop = async (): Promise<void> => {
    await deployment.close();
    varied?.effects.addFile(effectsFile);
    folder.remove();
  };
  try {
    await deployment.start();
  } catch (error) {
    await stop();
    throw error;
  }
  const login = loginOf(varied?.variations, 'application');
  return {
    endpoints: deployment.nodes.map(({ host, port }) => ({ host, port, login })),
    operator: loginOf(varied?.variations, 'operator'),
    problems: () => [
      ...takeInternalErrors(),
      ...deployment.programs.flatMap(({ crashed, output }) =>
        crashed === undefined ? [] : [[crashed, ...output].join('\n')],
      ),
    ],
    stop,
  };
}
