/*
 * A ledger is a scenario for a protocol's special abilities, such as transactions and sessions. Its clients work while
 * brokers fail, and its books must then balance in the broker, in a backup and in an export.
 */
import { join } from 'node:path';
import { Cluster } from '../../support/deployments/cluster.ts';
import type { Deployment } from '../../support/deployments/deployment.ts';
import { suffer, type Fault } from '../../support/deployments/faults.ts';
import { SingleProcess } from '../../support/deployments/single-process.ts';
import { temporaryFolder } from '../../support/harness/folder.ts';
import { takeInternalErrors } from '../../support/harness/internal-errors.ts';
import { Actors } from './actors.ts';
import { backUp, transfer } from './copies.ts';

export interface Ledger {
  summary(): string;
  /** Lets its actors finish, and returns the problems that they have seen. */
  finish(): Promise<string[]>;
  /** The problems of a store that no other client uses. It must have all that was confirmed before `asOf`. */
  audit(readers: Actors, asOf: number): Promise<string[]>;
}

/** One process with a disk, or the number of partitions of a cluster. */
type Shape = 'single' | number;

export interface Plan {
  readonly ledgers: readonly ((actors: Actors, seed: number) => Promise<Ledger>)[];
  readonly shape: Shape;
  readonly faults: readonly Fault[];
  /** Where a backup that is made under load is restored, and where the final export is imported. */
  readonly copies: { readonly backup?: Shape; readonly export?: Shape };
  readonly seed: number;
}

/** Runs the ledgers side by side, and returns their problems. */
export async function runLedgers({ shape, faults, copies, seed, ...plan }: Plan): Promise<string[]> {
  const folder = temporaryFolder();
  const ledgers: Ledger[] = [];
  const problems: string[] = [];
  const asOf = { broker: Infinity, backup: Infinity, export: Infinity };
  const audit = async (copy: keyof typeof asOf, readers: Actors): Promise<void> => {
    const found = await Promise.all(ledgers.map((ledger) => ledger.audit(readers, asOf[copy])));
    problems.push(...[...found.flat(), ...takeInternalErrors()].map((one) => `in the ${copy}, ${one}`));
  };
  try {
    await deploy(shape, async (deployment, actors) => {
      await deployment.start();
      ledgers.push(...(await Promise.all(plan.ledgers.map((start) => start(actors, seed)))));
      await actors.progress();
      if (copies.backup) asOf.backup = await backUp(deployment, join(folder.path, 'backup'));
      await actors.progress();
      for (const fault of faults) {
        // In a cluster, the victim comes back only when the clients have gone on without it.
        await suffer(deployment, fault, shape === 'single' ? undefined : () => actors.progress());
        await actors.progress();
        console.log(`After ${fault}: ${ledgers.map((ledger) => ledger.summary()).join('; ')}`);
      }
      for (const ledger of ledgers) problems.push(...(await ledger.finish()));
      await audit('broker', actors);
      if (!copies.export) return;
      actors.cut();
      await deployment.stop('SIGTERM');
      await transfer(deployment, 'export', join(folder.path, 'export'));
    });
    for (const copy of ['backup', 'export'] as const) {
      if (!copies[copy]) continue;
      await deploy(copies[copy], async (deployment, readers) => {
        await transfer(deployment, 'import', join(folder.path, copy));
        await deployment.start();
        await audit(copy, readers);
      });
    }
    return problems;
  } finally {
    folder.remove();
  }
}

async function deploy(
  shape: Shape,
  work: (deployment: Deployment, actors: Actors) => Promise<void>,
): Promise<void> {
  const deployment =
    shape === 'single' ? new SingleProcess() : new Cluster({ partitions: shape, servers: 1 });
  const actors = new Actors(deployment);
  try {
    await work(deployment, actors);
  } catch (error) {
    console.log(await deployment.describe());
    throw error;
  } finally {
    actors.cut();
    await deployment.close();
  }
}
