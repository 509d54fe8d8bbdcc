import type { MigrationRun } from '../../../kit/migration.js';
import { keyOf, labelOf } from '../steps.js';
import type { Migration } from './migration.js';
import type { Move } from './move.js';
import { describeRisk } from './plan/findings.js';
import type { Plan } from './plan/planner.js';
import { whyStaying } from './survey.js';
import type { SourceQueue } from './source-api.js';

const COUNTED = [
  'vhosts',
  'exchanges',
  'queues',
  'bindings',
  'policies',
  'parameters',
  'users',
  'permissions',
  'topic_permissions',
] as const;

export function printList(run: MigrationRun, heading: string, lines: readonly string[]): void {
  if (lines.length > 0)
    for (const line of ['', `${heading}:`, ...lines.map((one) => `  - ${one}`)]) run.print(line);
}

export function printClients(run: MigrationRun, clients: readonly string[]): void {
  printList(run, 'Clients that still use RabbitMQ', clients);
  run.print('');
  if (clients.length === 0) run.print('No client uses RabbitMQ.');
}

export function printRevoked(run: MigrationRun, { revoked }: Plan): void {
  printList(run, 'Missing in RabbitMQ, but valid in Polymq until you remove them', revoked);
}

export function printRisks(run: MigrationRun, risks: Plan['risks']): void {
  const heading = 'Can lose or misroute messages. Remove each cause, or accept it with the option after it';
  printList(run, heading, risks.map(describeRisk));
}

export function printPlan(run: MigrationRun, migration: Migration, plan: Plan): void {
  const { title, survey, waitingQueues } = migration;
  const counts = COUNTED.map((section) => `${section.replace('_', ' ')} ${plan.definitions[section].length}`);
  run.print(`Will move from ${title}: ${counts.join(', ')}`);
  run.print('');
  run.printTable(
    ['VHOST', 'QUEUE', 'TYPE', 'MESSAGES'],
    waitingQueues
      .filter((one) => !plan.held.has(keyOf(one)))
      .map(({ vhost, name, type, messages }) => [vhost, name, type, messages ?? '?']),
  );
  const explained = (isStaying: boolean): readonly string[] =>
    survey.queues.flatMap((queue) => {
      const reason = migration.whyNotMoving(queue, plan);
      return reason === undefined || isStaying !== (whyStaying(queue) !== undefined)
        ? []
        : `${labelOf(queue)}: ${reason}`;
    });
  const consumed = waitingQueues.filter(({ type, consumers = 0 }) => type !== 'stream' && consumers > 0);
  const open = new Set<unknown>(plan.risks);
  const notes = plan.findings.filter((one) => !open.has(one)).map(({ text }) => text);
  printList(
    run,
    'Will wait until their consumers have left RabbitMQ',
    consumed.map((one) => labelOf(one)),
  );
  printList(run, "Already in Polymq, and will get RabbitMQ's messages too", plan.existing);
  printList(run, 'Missing in Polymq, and will be added even if you deleted them there', plan.additions ?? []);
  printList(run, 'Will add these users', plan.users);
  printRevoked(run, plan);
  printList(run, 'Will behave differently', [
    ...notes,
    ...waitingQueues.flatMap((one) => describeOverflow(one, plan)),
    ...plan.differences,
  ]);
  printList(run, 'Cannot move', [...explained(true), ...plan.skipped]);
  printRisks(run, plan.risks);
  printList(run, 'Their messages stay in RabbitMQ for now', explained(false));
  printClients(run, survey.clients);
}

/** RabbitMQ lets requeued messages exceed a limit, and a quorum queue overshoots. The bytes of a backlog are not known. */
function describeOverflow(queue: SourceQueue, { routing }: Plan): string | [] {
  const { messages = 0, type } = queue;
  const { 'x-max-length': length = Infinity, 'x-max-length-bytes': bytes } =
    routing.queue(queue)?.settings ?? {};
  const mayExceed = messages > Number(length) || (messages > 0 && bytes !== undefined);
  return mayExceed && type !== 'stream'
    ? `The backlog of ${labelOf(queue)} may not fit its length limit. Then the rest moves as its consumers in Polymq make room`
    : [];
}

/** Prints on which side the consumers of each queue are, whenever that changes. */
export class ConsumerTable {
  readonly #run: MigrationRun;
  readonly #shown = new Map<Move, string>();

  constructor(run: MigrationRun) {
    this.#run = run;
  }

  update(moves: Iterable<Move>): void {
    const rows = [...moves].flatMap((move) => {
      const { consumers, target } = move;
      if (consumers === undefined) return [];
      const { inRabbitMq, isPolledInRabbitMq, inPolymq } = consumers;
      const waiting = consumers.whyWaiting();
      const row = [
        target.vhost,
        target.name,
        inRabbitMq === 0 && isPolledInRabbitMq ? 'polling' : inRabbitMq,
        inPolymq.consumers === 0 && inPolymq.isPolled ? 'polling' : inPolymq.consumers,
        waiting === undefined ? 'forwarding' : `waiting: ${waiting}`,
      ];
      if (this.#shown.get(move) === row.join()) return [];
      this.#shown.set(move, row.join());
      return [row];
    });
    if (rows.length === 0) return;
    this.#run.print('');
    this.#run.printTable(['VHOST', 'QUEUE', 'CONSUMERS IN RABBITMQ', 'IN POLYMQ', 'STATE'], rows);
  }
}
