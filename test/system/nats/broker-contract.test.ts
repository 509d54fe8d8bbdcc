import { connect, type NatsConnection } from '@nats-io/transport-node';
import { afterAll, beforeAll, describe } from 'vitest';
import { SystemClock } from '../../../src/base/clock.ts';
import { journalNames, openJetStreamJournal, openNatsStream } from '../../../src/journal/jetstream/index.ts';
import { natsMissing, startNats, type NatsServers } from '../../support/cluster/nats-server.ts';
import type { BrokerHarness } from '../../interfaces/broker-fixture.ts';
import { JOURNAL, lasting } from '../../interfaces/broker-harnesses.ts';
import { brokerContract } from '../../interfaces/broker.contract.ts';

async function jetStream(nc: NatsConnection, partition: number): Promise<BrokerHarness> {
  const names = journalNames('contract', partition);
  const streamOf = (name: string, subject: string) =>
    openNatsStream({ nc, clock: new SystemClock(), name, subject, replicas: 1 });
  const stream = await streamOf(names.stream, names.all);
  const checkpoints = await streamOf(names.checkpoints, names.allCheckpoints);
  const options = { ...JOURNAL, names, stream, checkpoints, monotonicMs: () => performance.now() };
  // A later epoch fences the previous broker.
  return lasting({ open: (leaderEpoch) => openJetStreamJournal({ ...options, leaderEpoch }) });
}

describe.skipIf(natsMissing !== undefined)('on a NATS server', () => {
  let nats: NatsServers;
  let nc: NatsConnection;
  let partitions = 0;
  beforeAll(async () => {
    nats = await startNats();
    nc = await connect({ servers: nats.url });
  });
  afterAll(async () => {
    await nc.close();
    await nats.stop();
  });
  brokerContract('JetStream journal', () => jetStream(nc, partitions++));
});
