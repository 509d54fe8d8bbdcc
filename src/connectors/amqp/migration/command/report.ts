import type { MigrationRun } from '../../../kit/migration.ts';
import { keyOf, labelOf } from '../steps.ts';
import type { Migration } from './migration.ts';
import { describeRisk } from './plan/findings.ts';
import type { Plan } from './plan/planner.ts';
import { whyStaying } from './survey.ts';
import { EXPORTED_SECTIONS, type SourceQueue } from './source-fields.ts';
import { StreamCopy } from './stream-copy.ts';

const COUNTED = [...EXPORTED_SECTIONS, 'topic_permissions'] as const;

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
  printList(
    run,
    'Missing in Polymq, and will be added. This includes what you have deleted there',
    plan.additions,
  );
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
  readonly #shown = new Map<string, string>();

  constructor(run: MigrationRun) {
    this.#run = run;
  }

  update(migration: Migration): void {
    const rows = migration.survey.queues.flatMap((queue) => {
      const key = keyOf(queue);
      if (!migration.moves.has(key) && whyStaying(queue) !== undefined) return [];
      const { consumers = 0, isPolled = false } = migration.usage.get(key) ?? {};
      const [inRabbitMq, state] = describeSource(migration, queue);
      const row = [
        queue.vhost,
        queue.name,
        inRabbitMq,
        consumers === 0 && isPolled ? 'polling' : consumers,
        state,
      ];
      if (this.#shown.get(key) === row.join()) return [];
      this.#shown.set(key, row.join());
      return [row];
    });
    if (rows.length === 0) return;
    this.#run.print('');
    this.#run.printTable(['VHOST', 'QUEUE', 'CONSUMERS IN RABBITMQ', 'IN POLYMQ', 'STATE'], rows);
  }
}

/** A queue's consumers in RabbitMQ, and what happens to its messages. */
function describeSource(migration: Migration, queue: SourceQueue): readonly [number | string, string] {
  const move = migration.moves.get(keyOf(queue));
  if (move instanceof StreamCopy) return [move.readers, 'copying'];
  const watch = move?.consumers;
  if (watch === undefined)
    return [queue.consumers ?? '?', `held: ${migration.whyNotMoving(queue) ?? 'it is new'}`];
  const waiting = watch.whyWaiting();
  return [
    watch.inRabbitMq === 0 && watch.isPolledInRabbitMq ? 'polling' : watch.inRabbitMq,
    waiting === undefined ? 'forwarding' : `waiting: ${waiting}`,
  ];
}
