import { BrokerError } from '../../../../core/errors.ts';
import type { MigrationRun } from '../../../kit/migration.ts';
import { Drain } from './drain.ts';
import { Migration } from './migration.ts';
import { reportOutcome } from './outcome.ts';
import { printPlan } from './report.ts';
import { ProxyQueues } from './proxy-queues.ts';

/** `polymq migrate rabbitmq`. Only this process knows RabbitMQ's password. */
export async function migrate(run: MigrationRun): Promise<readonly string[]> {
  const { apply, follow } = run.options;
  if (follow === true && apply !== true)
    throw new BrokerError('invalid-argument', '--follow moves messages, so it needs --apply.');
  const migration = await Migration.open(run);
  try {
    await migration.look();
    const plan = await migration.plan();
    printPlan(run, migration, plan);
    if (plan.conflicts.length > 0 && (apply !== true || plan.definitions.vhosts.length === 0))
      return [...plan.conflicts, 'Nothing was changed. Resolve this, and run the command again.'];
    if (apply !== true) {
      run.print('Nothing was changed. Add --apply to move.');
      return [];
    }
    await migration.apply(plan);
    run.print('Copied the definitions.');
    return await moveMessages(run, migration);
  } finally {
    await migration.close();
  }
}

async function moveMessages(run: MigrationRun, migration: Migration): Promise<readonly string[]> {
  const drain = new Drain(run, migration);
  const proxies = new ProxyQueues(migration, (line) => drain.warn(line));
  await proxies.countInheritedRepeats();
  if (migration.isFollowing) await followUntilInterrupted(run, migration, drain, proxies);
  const signal = run.interruption();
  const left = [
    ...(await proxies.finish(signal)),
    ...(await drain.finish(signal)),
    ...(await migration.cleanUp()),
  ];
  const { losses, risks } = await reportOutcome(run, migration);
  const { total } = await migration.call('repeats', {
    source: migration.source,
    add: 0,
    isLast: left.length === 0,
  });
  run.print('');
  run.print(`Messages that may have been repeated: ${total}`);
  if (left.length + risks.length > 0)
    return [
      ...losses,
      ...risks,
      ...left,
      'The migration is not complete. Run the command again to continue.',
    ];
  if (losses.length > 0) return losses;
  run.print('Every backlog is drained and stored in Polymq.');
  return [];
}

async function followUntilInterrupted(
  run: MigrationRun,
  migration: Migration,
  drain: Drain,
  proxies: ProxyQueues,
): Promise<void> {
  const signal = run.interruption();
  await proxies.update();
  run.print('Following RabbitMQ. Move the consumers, then the publishers, and then press Ctrl-C.');
  await Promise.all([proxies.follow(signal), drain.follow(signal)]);
  migration.isFollowing = false;
  run.print('Checking that RabbitMQ is empty.');
}
