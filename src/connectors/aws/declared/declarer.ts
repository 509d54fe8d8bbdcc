import { inProcessCall } from '../in-process-call.js';
import type { AwsServices, Operation } from '../operation.js';

/** Carries out operations for the configuration file: the same checks and effects as for a client of the account. */
export class Declarer {
  readonly services: AwsServices;

  constructor(services: AwsServices) {
    this.services = services;
  }

  run(operation: Operation, input: Readonly<Record<string, unknown>>): Promise<unknown> {
    return Promise.resolve(operation.run(inProcessCall(this.services, 'configuration', input)));
  }
}

/** Runs `work`; a failure names the place of the configuration that asked for it. */
export async function declaring(place: string, work: () => Promise<void>): Promise<void> {
  try {
    await work();
  } catch (error) {
    throw new Error(`${place}: ${error instanceof Error ? error.message : String(error)}`, { cause: error });
  }
}
