import type { MigrationRun } from '../../../kit/migration.js';
import { MIGRATION_LIMITS } from '../limits.js';
import { labelOf } from '../steps.js';
import { keyOf, type Migration, type Plan, type Survey } from './migration.js';
import type { Move } from './move.js';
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

/** Something that keeps a migration from being complete. One that is not `isLasting` may be an outage or an old count. */
export interface Leftover {
  readonly text: string;
  readonly isLasting: boolean;
}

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

export function printPlan(
  run: MigrationRun,
  { title, staying }: Migration,
  plan: Plan,
  survey: Survey,
): void {
  const counts = COUNTED.map((section) => `${section.replace('_', ' ')} ${plan.definitions[section].length}`);
  run.print(`Will move from ${title}: ${counts.join(', ')}`);
  run.print('');
  run.printTable(
    ['VHOST', 'QUEUE', 'TYPE', 'MESSAGES'],
    plan.queues.map(({ vhost, name, type, messages }) => [vhost, name, type, messages ?? '?']),
  );
  const queues = survey.queues.flatMap((queue) => {
    const reason = staying.get(keyOf(queue));
    return reason === undefined ? [] : `${labelOf(queue)}: ${reason}`;
  });
  printList(run, "Already in Polymq, and will get RabbitMQ's messages too", plan.existing);
  printList(run, 'Missing in Polymq, and will be added even if you deleted them there', plan.additions ?? []);
  printList(run, 'Will add these users', plan.users);
  printRevoked(run, plan);
  printList(run, 'Will behave differently', plan.differences);
  printList(run, 'Cannot move', [...queues, ...plan.skipped]);
  printClients(run, survey.clients);
}

export function leftoversOf({ moves, staying }: Migration, { queues, delayed }: Survey): readonly Leftover[] {
  const found = queues.flatMap((queue): Leftover | [] => {
    const move = moves.get(keyOf(queue));
    const left = leftIn(queue, move);
    const label = labelOf(queue);
    if (move?.failure !== undefined) return { text: `${label}: ${move.failure}`, isLasting: false };
    if (left === undefined)
      return { text: `${label}: RabbitMQ does not say how many messages it has`, isLasting: false };
    if (left === 0) return [];
    const isHeld = (queue.messages_unacknowledged ?? 0) > 0;
    const known = staying.get(keyOf(queue)) ?? move?.refusal;
    const reason =
      known ??
      (isHeld
        ? 'a consumer there has not acknowledged them. Stop it'
        : 'they wait to be dead-lettered, or are new. Use --follow until the publishers have moved');
    const isLasting = known !== undefined || (move?.consumers ?? 0) > 0;
    return { text: `${label} has ${left} left in RabbitMQ: ${reason}`, isLasting };
  });
  for (const { target, detour } of moves.values())
    if (detour !== undefined) found.push({ text: `${labelOf(target)}: ${detour}`, isLasting: true });
  if (delayed > 0)
    found.push({
      text: `RabbitMQ's delayed exchanges hold ${delayed} messages that are not due yet`,
      isLasting: true,
    });
  return found;
}

export async function printCounts(
  run: MigrationRun,
  { moves, call }: Migration,
  { queues }: Survey,
): Promise<void> {
  const rows: (string | number)[][] = [];
  for (let at = 0; at < queues.length; at += MIGRATION_LIMITS.batch) {
    const some = queues.slice(at, at + MIGRATION_LIMITS.batch);
    const { counts } = await call('counts', { queues: some });
    for (const [index, queue] of some.entries()) {
      const move = moves.get(keyOf(queue));
      rows.push([
        queue.vhost,
        queue.name,
        move?.moved ?? 0,
        leftIn(queue, move) ?? '?',
        counts[index] ?? '?',
      ]);
    }
  }
  run.print('');
  run.printTable(['VHOST', 'QUEUE', 'MOVED', 'LEFT IN RABBITMQ', 'IN POLYMQ'], rows);
}

/** A stream keeps its messages, so those count that have not been copied. */
function leftIn({ type, messages }: SourceQueue, move: Move | undefined): number | undefined {
  if (move === undefined) return messages ?? 0;
  if (move.backlog === undefined) return undefined;
  if (type === 'stream') return move.ready;
  return messages === undefined ? undefined : Math.max(messages, move.ready);
}
