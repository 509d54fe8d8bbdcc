import { BrokerError } from '../../../../core/errors.js';
import type { MigrationRun } from '../../../kit/migration.js';
import { Drain } from './drain.js';
import { Migration, type Survey } from './migration.js';
import { printCounts, printPlan } from './report.js';
import { ProxyQueues } from './proxy-queues.js';

/** `polymq migrate rabbitmq`. Only this process knows RabbitMQ's password. */
export async function migrate(run: MigrationRun): Promise<readonly string[]> {
  const { apply, follow } = run.options;
  if (follow === true && apply !== true)
    throw new BrokerError('invalid-argument', '--follow moves messages, so it needs --apply.');
  const migration = await Migration.open(run);
  try {
    const survey = await migration.survey();
    const plan = await migration.plan(await migration.newQueues(survey));
    printPlan(run, migration, plan, survey);
    if (plan.conflicts.length > 0)
      return [...plan.conflicts, 'Nothing was changed. Resolve this, and run the command again.'];
    if (apply !== true) {
      run.print('Nothing was changed. Add --apply to move.');
      return [];
    }
    await migration.apply(plan);
    run.print('Copied the definitions.');
    return await moveMessages(run, migration, survey);
  } finally {
    await migration.close();
  }
}

async function moveMessages(
  run: MigrationRun,
  migration: Migration,
  survey: Survey,
): Promise<readonly string[]> {
  const drain = new Drain(run, migration, survey);
  const missed = run.options['follow'] === true ? await followUntilInterrupted(run, migration, drain) : [];
  const left = [...(await drain.finish(run.interruption())), ...(await migration.cleanUp())];
  await printCounts(run, migration, drain.survey);
  const { total } = await migration.call('repeats', {
    source: migration.source,
    add: 0,
    isLast: left.length === 0,
  });
  run.print('');
  run.print(`Messages that may have been repeated: ${total}`);
  if (left.length > 0)
    return [...missed, ...left, 'The migration is not complete. Run the command again to continue.'];
  if (missed.length > 0) return missed;
  run.print('Every backlog is drained and stored in Polymq.');
  return [];
}

async function followUntilInterrupted(
  run: MigrationRun,
  migration: Migration,
  drain: Drain,
): Promise<readonly string[]> {
  const signal = run.interruption();
  const proxies = new ProxyQueues(migration, (line) => drain.warn(line));
  await proxies.update();
  run.print('Following RabbitMQ. Move the consumers, then the publishers, and then press Ctrl-C.');
  const [missed] = await Promise.all([proxies.follow(signal), drain.follow(signal)]);
  run.print('Checking that RabbitMQ is empty.');
  return missed;
}
