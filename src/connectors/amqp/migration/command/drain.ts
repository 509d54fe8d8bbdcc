import { setTimeout } from 'node:timers/promises';
import { describeError } from '../../../../core/errors.ts';
import type { MigrationRun } from '../../../kit/migration.ts';
import { MIGRATION_LIMITS } from '../limits.ts';
import { keyOf, labelOf } from '../steps.ts';
import type { Migration } from './migration.ts';
import { idlePauseMs, takeTurns } from './move.ts';
import { leftoversOf } from './outcome.ts';
import { ConsumerTable, printClients, printList, printRevoked, printRisks } from './report.ts';

const { patienceMs, staleCountsMs, surveyMs } = MIGRATION_LIMITS;

/** Goes over all queues again and again, because RabbitMQ can dead-letter or requeue a message into one that was empty. */
export class Drain {
  readonly #run: MigrationRun;
  readonly #migration: Migration;
  readonly #consumers: ConsumerTable;
  /** When each line was last printed. */
  readonly #warned = new Map<string, number>();
  /** When a message last moved or an attempt failed, and when a message moved that was there at the start. */
  #busyAt: number;
  #progressAt: number;
  #surveyedAt: number;
  #surveyFailure: string | undefined;
  #progress = '';
  #plannedAt: number;
  /** RabbitMQ's definitions may have grown, even without a new queue. */
  #isImportDue = false;

  constructor(run: MigrationRun, migration: Migration) {
    this.#run = run;
    this.#migration = migration;
    this.#consumers = new ConsumerTable(run);
    this.#busyAt = this.#progressAt = this.#surveyedAt = this.#plannedAt = run.clock.now();
  }

  async follow(signal: AbortSignal): Promise<void> {
    this.#consumers.update(this.#migration);
    while (!signal.aborted) await this.#work(signal);
    this.#isImportDue = true;
  }

  /** Moves messages until RabbitMQ is seen to be empty, or waiting is of no use. Resolves with what is left. */
  async finish(signal: AbortSignal): Promise<readonly string[]> {
    // RabbitMQ's counts may be too old to show what happened just before.
    this.#busyAt = this.#progressAt = this.#run.clock.now();
    for (;;) {
      await this.#work(signal);
      const leftovers = leftoversOf(this.#migration);
      const texts = leftovers.map(({ text }) => text);
      const isExact = this.#migration.survey.queues.every(({ type }) => type === 'classic');
      const isSettled = this.#surveyedAt - this.#busyAt >= (isExact ? surveyMs / 2 : staleCountsMs);
      if (isSettled && leftovers.every(({ isLasting }) => isLasting)) return texts;
      if (signal.aborted) return [...texts, 'Interrupted before RabbitMQ was seen to be empty.'];
      if (this.#surveyedAt - this.#progressAt < patienceMs) continue;
      if (this.#surveyFailure !== undefined) return [this.#surveyFailure];
      return texts.length > 0
        ? texts
        : ['Messages still arrive in RabbitMQ. Move its publishers, and use --follow meanwhile.'];
    }
  }

  /** Prints a line, unless it has done so recently. */
  warn(line: string): void {
    const now = this.#run.clock.now();
    for (const [old, at] of this.#warned) {
      if (now - at < 2 * patienceMs) break;
      this.#warned.delete(old);
    }
    if (this.#warned.has(line)) return;
    this.#warned.set(line, now);
    this.#run.print(line);
  }

  /** Moves messages for a while, and then looks at RabbitMQ as a whole. */
  async #work(signal: AbortSignal): Promise<void> {
    const { clock } = this.#run;
    const moves = [...this.#migration.moves.values()];
    const ofBacklogs = (): number =>
      moves.reduce((sum, { moved, backlog = 0 }) => sum + Math.min(moved, backlog), 0);
    const until = clock.now() + surveyMs;
    do {
      const before = ofBacklogs();
      const moved = await takeTurns(moves);
      if (ofBacklogs() > before) this.#progressAt = clock.now();
      if (moved > 0 || moves.some(({ failure }) => failure !== undefined)) this.#busyAt = clock.now();
      if (moved === 0) await setTimeout(idlePauseMs(moves));
    } while (clock.now() < until && !signal.aborted);
    this.#printProgress();
    this.#surveyedAt = clock.now();
    this.#surveyFailure = await this.#look().then(
      () => undefined,
      (caught: unknown) => describeError(caught).split('\n')[0],
    );
    if (this.#surveyFailure !== undefined) for (const move of moves) move.consumers?.forgetPolls();
    if (this.#migration.isFollowing) this.#consumers.update(this.#migration);
    if (this.#surveyFailure === undefined) return;
    this.#busyAt = clock.now();
    this.warn(this.#surveyFailure);
  }

  async #look(): Promise<void> {
    const migration = this.#migration;
    const { clients } = migration.survey;
    await migration.look();
    if (clients.join() !== migration.survey.clients.join()) printClients(this.#run, migration.survey.clients);
    // The operator may have removed what holds a queue back.
    const isHeldDue = this.#run.clock.now() >= this.#plannedAt + patienceMs;
    const due = migration.waitingQueues.filter(
      (one) => isHeldDue || migration.whyNotMoving(one) === undefined,
    );
    if (due.length === 0 && !this.#isImportDue) return;
    const fresh = new Set(due.filter((one) => migration.whyNotMoving(one) === undefined).map(keyOf));
    const plan = await migration.plan();
    const queues = await migration.apply(plan);
    this.#plannedAt = this.#run.clock.now();
    if (fresh.size + queues.length === 0 && !this.#isImportDue) return;
    printList(
      this.#run,
      'Now moving too',
      queues.map((one) => labelOf(one)),
    );
    printList(this.#run, 'Added these users', plan.users);
    printRevoked(this.#run, plan);
    const differences = plan.differences.filter((line) => queues.some((one) => line.includes(labelOf(one))));
    printList(this.#run, 'Will behave differently', differences);
    printList(this.#run, 'Cannot move', plan.skipped);
    printRisks(
      this.#run,
      plan.risks.filter(({ risk }) => risk.queues.some((one) => fresh.has(keyOf(one)))),
    );
    this.#isImportDue = false;
    if (queues.length > 0) this.#busyAt = this.#run.clock.now();
  }

  #printProgress(): void {
    let moved = 0;
    let ready = 0;
    for (const move of this.#migration.moves.values()) {
      moved += move.moved;
      // A batch can take messages that arrived after the count.
      ready += Math.max(move.ready, 0);
      if (move.failure !== undefined) this.warn(`Trying again: ${move.failure}`);
      else if (move.refusal !== undefined) this.warn(`Waiting with ${labelOf(move.target)}: ${move.refusal}`);
      if (move.consumers?.hasStranded === true)
        this.warn(`Messages wait in Polymq's ${labelOf(move.target)}, but its consumers are in RabbitMQ.`);
    }
    const progress = `Moved ${moved}, and ${ready} more are ready in RabbitMQ.`;
    if (progress !== this.#progress) this.#run.print(progress);
    this.#progress = progress;
  }
}
