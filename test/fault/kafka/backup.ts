import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { programArguments, spawnBroker } from '../../support/broker/process.js';
import { Client, PARTITIONS } from './client.js';
import { readAll } from './consumers.js';
import { problemsIn, type Entry, type History, type Transaction } from './history.js';

const polymq = (args: readonly string[], env = {}) =>
  promisify(execFile)(process.execPath, [...programArguments(), ...args], { env });

/**
 * Makes a backup while the clients work. Call the result when the run is over: it restores the backup on one node, and returns its
 * problems. It must have all that was confirmed before it began, and every later transaction either whole or not at all.
 */
export async function backUp(
  history: History,
  apiPort: () => number,
  folder: string,
): Promise<() => Promise<string[]>> {
  const confirmed = new Set(history.sent.filter(({ offset }) => offset !== undefined));
  const committed = new Set(
    history.sent.map(({ transaction }) => transaction).filter((one) => one?.outcome === 'committed'),
  );
  const [file, store] = [join(folder, 'backup.polymq'), join(folder, 'restored')];
  const attempt = () => polymq(['backup', file, '--api', `http://127.0.0.1:${apiPort()}`]);
  // A backup fails if a partition moves meanwhile, as they do after the nodes have joined.
  await attempt().catch(attempt).catch(attempt).catch(attempt);
  return async () => {
    const copies = new Map<Transaction | undefined, Transaction>();
    for (const { transaction } of history.sent) {
      const isLater = transaction?.outcome === 'committed' && !committed.has(transaction);
      if (isLater) copies.set(transaction, { ...transaction, outcome: 'unknown' });
    }
    const sent = history.sent.map((record) => ({
      ...record,
      offset: confirmed.has(record) ? record.offset : undefined,
      transaction: copies.get(record.transaction) ?? record.transaction,
    }));
    await polymq(['store', 'import', file], { STORE_PATH: store });
    const logs = await logsIn(
      store,
      new Set(sent.flatMap(({ producer, transaction }) => (transaction ? producer : []))),
    );
    const reads = logs.map((entries, partition) => ({
      partition,
      from: 0,
      to: (entries.at(-1)?.offset ?? 0) + 1,
      entries,
    }));
    return problemsIn({ sent, logs, reads, fetchedOffsets: [] }).map(
      (problem) => `in the backup, ${problem}`,
    );
  };
}

/** Starting the producers again ends the transactions that were open. */
async function logsIn(folder: string, transactionalIds: Iterable<string>): Promise<Entry[][]> {
  const broker = await spawnBroker({ folder, args: [], environment: { CONNECTORS_KAFKA_ENABLE: 'true' } });
  const client = new Client({ seeds: () => [broker.port('kafka')], signal: AbortSignal.timeout(120_000) });
  try {
    for (const transactionalId of transactionalIds)
      await client.at('coordinator', (send) =>
        send('InitProducerId', 4, { transactionalId, transactionTimeoutMs: 60_000 }),
      );
    const logs: Entry[][] = [];
    for (const partition of PARTITIONS) logs.push((await readAll(client, partition)).entries);
    return logs;
  } finally {
    client.close();
    await broker.kill();
  }
}
