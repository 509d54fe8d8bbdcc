/* Backups and exports of a deployment's store. */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import type { Deployment } from '../../support/deployments/deployment.ts';
import { programArguments } from '../../support/broker/process.ts';

export const polymq = (args: readonly string[], env = {}) =>
  promisify(execFile)(process.execPath, [...programArguments(), ...args], { env });

/** Returns the time at which the backup began. It fails if a partition moves meanwhile, so there are several attempts. */
export function backUp({ nodes }: Deployment, file: string): Promise<number> {
  const attempt = async (): Promise<number> => {
    const began = performance.now();
    await polymq(['backup', file, '--api', nodes[0]!.apiUrl]);
    return began;
  };
  return attempt().catch(attempt).catch(attempt).catch(attempt).catch(attempt).catch(attempt);
}

/** The nodes must not be running. */
export async function transfer(
  deployment: Deployment,
  verb: 'export' | 'import',
  file: string,
): Promise<void> {
  await polymq(['store', verb, file], await deployment.store());
}
