// Decides whether a migration is complete.
import { describeError } from '../../../../core/errors.ts';
import type { MigrationRun } from '../../../kit/migration.ts';
import { keyOf, labelOf, type QueueUsage } from '../steps.ts';
import type { Migration } from './migration.ts';
import type { Move } from './move.ts';
import { CATCH_PREFIX, isOwnQueue, ownQueueName } from './own-queues.ts';
import { describeRisk, riskName, unaccepted, type Finding } from './plan/findings.ts';
import { ProxyQueue } from './proxy-queue.ts';
import { printList } from './report.ts';
import type { SourceQueue } from './source-fields.ts';
import { StreamCopy } from './stream-copy.ts';

/** Something that keeps a migration from being complete. One that is not `isLasting` may be an outage or an old count. */
export interface Leftover {
  readonly text: string;
  readonly isLasting: boolean;
}

export function leftoversOf(migration: Migration): readonly Leftover[] {
  const { moves, survey } = migration;
  const found = survey.queues.flatMap((queue): Leftover | [] => {
    const move = moves.get(keyOf(queue));
    const left = leftIn(queue, move);
    const label = labelOf(queue);
    if (move?.failure !== undefined) return { text: `${label}: ${move.failure}`, isLasting: false };
    if (left === undefined)
      return { text: `${label}: RabbitMQ does not say how many messages it has`, isLasting: false };
    if (left === 0) return [];
    const known = migration.whyNotMoving(queue) ?? move?.refusal;
    const reason =
      known ??
      move?.consumers?.whyWaiting() ??
      ((queue.messages_unacknowledged ?? 0) > 0
        ? 'a client there has not acknowledged them. Stop it'
        : 'they wait to be dead-lettered, or are new. Use --follow until the publishers have moved');
    const isLasting = known !== undefined || (move?.consumers?.inRabbitMq ?? 0) > 0;
    return { text: `${label} has ${left} left in RabbitMQ: ${reason}`, isLasting };
  });
  for (const { target, detour } of moves.values())
    if (detour !== undefined) found.push({ text: `${labelOf(target)}: ${detour}`, isLasting: true });
  for (const { messages_delayed: count, ...exchange } of survey.delayed) {
    const text =
      count === undefined
        ? `RabbitMQ does not say how many messages wait in ${labelOf(exchange, 'exchange')}`
        : `RabbitMQ's ${labelOf(exchange, 'exchange')} holds ${count} messages that are not due yet`;
    if (count !== 0) found.push({ text, isLasting: true });
  }
  return [...found, ...leftInCatchQueues(migration)];
}

/** A move counts its catch queue, unless that is down. An earlier run may have left one whose queue is held back or deleted now. */
function leftInCatchQueues({ moves, selection, survey }: Migration): readonly Leftover[] {
  const filled = [...survey.own.values()].filter(
    ({ name, messages }) => name.startsWith(CATCH_PREFIX) && messages !== 0,
  );
  return filled.flatMap((one): Leftover | [] => {
    const queue = [...survey.present.values()].find(
      ({ vhost, name }) => vhost === one.vhost && ownQueueName(CATCH_PREFIX, name) === one.name,
    );
    const move = queue && moves.get(keyOf(queue));
    if (queue !== undefined && (!selection.hasQueue(queue) || (move !== undefined && move.ready > 0)))
      return [];
    const owner = queue === undefined ? 'a queue that RabbitMQ no longer lists' : labelOf(queue);
    return {
      text: `RabbitMQ's ${labelOf(one)} has caught ${one.messages ?? 'an unknown number of'} messages of ${owner}`,
      isLasting: move === undefined,
    };
  });
}

/** Compares the brokers once more, and prints the result. `risks` are differences that nobody has accepted. */
export async function reportOutcome(
  run: MigrationRun,
  migration: Migration,
): Promise<Readonly<Record<'losses' | 'risks', readonly string[]>>> {
  const { moves, selection, survey } = migration;
  const usage = await migration.usageOf(survey.queues);
  const rows = survey.queues.map((queue, at) => ({ queue, move: moves.get(keyOf(queue)), own: usage[at] }));
  const { findings, conflicts } = await compareAgain(migration);
  const all = [...findings, ...rows.flatMap(({ move, own }) => ofStream(move, own))];
  const open = unaccepted(all, selection);
  const stillUsed = rows.filter(({ move }) => (move?.consumers?.inRabbitMq ?? 0) > 0);
  printList(
    run,
    'The brokers still differ',
    all.filter((one) => !open.some((risk) => risk === one)).map(({ text }) => text),
  );
  printList(
    run,
    'Still consumed in RabbitMQ',
    stillUsed.map(({ queue }) => labelOf(queue)),
  );
  run.print('');
  run.printTable(
    ['VHOST', 'QUEUE', 'MOVED', 'LEFT IN RABBITMQ', 'IN POLYMQ'],
    rows.map(({ queue, move, own }) => [
      queue.vhost,
      queue.name,
      move?.moved ?? 0,
      leftIn(queue, move) ?? '?',
      own?.messages ?? '?',
    ]),
  );
  const losses = [...moves.values()].flatMap(({ target, consumers }) =>
    consumers?.expired
      ? `${consumers.expired} forwarded messages of ${labelOf(target)} expired in Polymq, because its consumers had come back to RabbitMQ`
      : [],
  );
  const risks = open.filter(({ risk }) => risk.endsWithBacklog !== true);
  const others = conflicts.filter((text) => !risks.some((one) => one.text === text));
  return { losses, risks: [...others, ...risks.map(describeRisk)] };
}

/** RabbitMQ's definitions may have grown, even without a new queue. */
async function compareAgain(
  migration: Migration,
): Promise<{ readonly findings: readonly Finding[]; readonly conflicts: readonly string[] }> {
  try {
    const plan = await migration.plan();
    const late = await migration.apply(plan);
    const { present, own } = migration.survey;
    const unseen = plan.defined.filter(
      (one) =>
        !present.has(keyOf(one)) &&
        !own.has(keyOf(one)) &&
        (migration.selection.hasQueue(one) || isOwnQueue({ ...one, exclusive: false })),
    );
    const proxied = plan.defined
      .flatMap((one) => own.get(keyOf(one)) ?? [])
      .flatMap((one) => ProxyQueue.subscriberOf(one) ?? [])
      .filter((one) => migration.selection.allows(one));
    const conflicts = [
      ...plan.conflicts,
      ...late.map((one) => `${labelOf(one)} can move now`),
      ...unseen.map((one) => `${labelOf(one)} is new, or RabbitMQ has left it out of its list of queues`),
      ...proxied.map(({ label }) => `RabbitMQ still has a proxy queue for ${label}`),
    ];
    return { findings: plan.findings, conflicts };
  } catch (caught) {
    return { findings: [], conflicts: [`Cannot compare the brokers: ${describeError(caught)}`] };
  }
}

function ofStream(move: Move | undefined, own: QueueUsage | undefined): readonly Finding[] {
  if (!(move instanceof StreamCopy) || move.ready > 0 || (own?.messages ?? 0) >= move.length) return [];
  const text = `${labelOf(move.target, 'stream')} has ${move.length} entries in RabbitMQ, and ${own?.messages ?? 0} in Polymq. RabbitMQ keeps whole segments beyond a stream's limit, and counts stored offsets too. To keep every message, raise the limit, delete the stream in Polymq and copy it again`;
  return [{ text, risk: { name: riskName('queue', move.target), queues: [] } }];
}

/** A stream keeps its messages, so those count that have not been copied. Undefined if RabbitMQ does not say. */
function leftIn({ type, messages, isRunning }: SourceQueue, move: Move | undefined): number | undefined {
  if (move === undefined) return messages;
  if (move.backlog === undefined || !isRunning) return undefined;
  if (type === 'stream') return move.ready;
  return messages === undefined ? undefined : Math.max(messages, move.ready);
}
