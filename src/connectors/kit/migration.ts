// `polymq migrate PRODUCT` has two halves, both in a connector: the command, and the steps that it asks the broker for. See ADR-0080.
import type { Clock } from '../../base/clock.ts';
import type { Origin } from '../../core/access/resource.ts';
import type { Environment } from '../../input/files/variables.ts';

export interface MigrationCommand {
  readonly product: string;
  readonly description: string;
  /** Describes the argument, which is the address of the old broker. */
  readonly source: string;
  /** The descriptions of its options, by their flags. */
  readonly options: Readonly<Record<string, string>>;
  /** Like `options`, for those that can be repeated and whose values are patterns. */
  readonly lists: Readonly<Record<string, string>>;
  /** The function resolves with the reasons why the migration is not complete. It throws `invalid-argument` for a wrong command line. */
  load(): Promise<(run: MigrationRun) => Promise<readonly string[]>>;
}

/** What the command line gives to a migration. */
export interface MigrationRun {
  readonly source: string;
  readonly options: Readonly<Record<string, unknown>>;
  readonly environment: Environment;
  readonly clock: Clock;
  /** Passes a request to the connector's `MigrationSteps`, through the admin API. */
  call(step: string, request: object): Promise<unknown>;
  print(line: string): void;
  printTable(headings: readonly string[], rows: readonly (readonly (string | number)[])[]): void;
  /** From now on, Ctrl-C aborts the returned signal instead of ending the process. */
  interruption(): AbortSignal;
}

/** Runs on the controller's leader, for an administrator of the whole broker. */
export type MigrationSteps = (
  principal: string,
  step: string,
  request: unknown,
  origin: Origin,
) => Promise<object>;
