import type { AwsServices } from '../operation.js';
import type { RunningService } from '../services/service.js';
import { Engines } from './firing/engines.js';
import { ruleSource, scheduleSource } from './firing/sources.js';
import { SCHEDULER_OPERATIONS } from './operations/index.js';
import { readRequest } from './requests.js';

/** EventBridge Scheduler on one node. Every node answers requests, and fires the schedules and scheduled rules whose queues it leads. */
export class Scheduler implements RunningService {
  readonly read = readRequest;
  /** For the admin API and the configuration file. */
  readonly operations = SCHEDULER_OPERATIONS;
  readonly #engines: Engines;

  constructor(services: AwsServices) {
    this.#engines = new Engines(services, [scheduleSource(services), ruleSource(services)]);
  }

  work(): void {
    this.#engines.start();
  }

  beforeReset(): Promise<void> {
    return this.#engines.main.pause();
  }

  clear(): Promise<void> {
    return this.#engines.main.resumeFromNow();
  }

  drain(): Promise<void> {
    return this.#engines.stop();
  }

  stop(): Promise<void> {
    return this.#engines.stop();
  }

  counters(): Readonly<Record<string, number>> {
    const { fired, late, errors } = this.#engines.counters;
    return { schedules_fired: fired, schedules_caught_up: late, schedule_errors: errors };
  }
}
