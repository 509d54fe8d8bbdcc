import { randomBytes } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { credsAuthenticator } from '@nats-io/transport-node';
import { describe, expect, it, onTestFinished } from 'vitest';
import type { RunningBroker } from '../../../src/app/start.ts';
import { channelName } from '../../../src/core/channel-name.ts';
import { temporaryFolder } from '../../support/harness/folder.ts';
import { createOperator } from '../../support/cluster/nats-accounts.ts';
import { startNatsNode, type NatsSettings } from '../../support/cluster/nats-node.ts';
import { natsIsAtLeast, startNats } from '../../support/cluster/nats-server.ts';

const MIB = 1 << 20;

/** Starts a server with one account, and returns the settings that reach it. */
async function account(limits: {
  jetstream?: string;
  account?: string;
  server?: string;
}): Promise<NatsSettings> {
  const nats = await startNats({
    jetstream: limits.server ?? '',
    config: `accounts { APP { jetstream { ${limits.jetstream ?? ''} }, limits { ${limits.account ?? ''} }, users: [{ user: poly, password: secret }] } }`,
    client: { user: 'poly', pass: 'secret' },
  });
  onTestFinished(() => nats.stop());
  return { url: nats.url, user: 'poly', password: 'secret' };
}

/** Only an operator's accounts can have limits by replica count. */
async function tieredAccount(tiers: Record<string, object>, servers: 1 | 3): Promise<NatsSettings> {
  const { config, credentials } = createOperator(tiers);
  const nats = await startNats({
    servers,
    config,
    client: { authenticator: credsAuthenticator(Buffer.from(credentials)) },
  });
  const folder = temporaryFolder();
  onTestFinished(() => nats.stop().finally(() => folder.remove()));
  const credentialsFilename = join(folder.path, 'user.creds');
  writeFileSync(credentialsFilename, credentials);
  return { url: nats.url, credentialsFilename };
}

/** Stores a message in each of several queues, which are spread over the partitions, and reads it back. */
async function expectService({ broker }: RunningBroker, bytes = 100): Promise<void> {
  for (let i = 0; i < 4; i++) {
    const [channel, body] = [channelName(`orders-${i}`), randomBytes(bytes)];
    await broker.send([{ channel, body }], { form: 'send', createMissing: true });
    const found = (await broker.peek(channel, 10)).at(-1);
    expect(body.equals(found?.message.body ?? Buffer.alloc(0))).toBe(true);
  }
}

describe.skipIf(!natsIsAtLeast(10))('a node in a NATS account with limits', () => {
  it('is refused when max_streams is too low, before it creates any stream', async () => {
    const nats = await account({ jetstream: 'max_streams: 9' });
    await expect(startNatsNode({ ...nats, partitions: 16 })).rejects.toThrow('Raise max_streams to 33');
    const [first] = await Promise.all([1, 2].map(() => startNatsNode({ ...nats, partitions: 4 })));
    await expectService(first as RunningBroker);
  });

  it('works with max_bytes_required once NATS_MAX_BYTES is set', async () => {
    const jetstream = 'max_bytes_required: true, max_file: 208MB, disk_max_stream_bytes: 60MB';
    const nats = { ...(await account({ jetstream })), partitions: 2 };
    await expect(startNatsNode(nats)).rejects.toThrow(`Set NATS_MAX_BYTES, at most ${50 * MIB}`);
    await expect(startNatsNode({ ...nats, maxBytes: 51 * MIB })).rejects.toThrow(
      "raise the account's max_file",
    );
    await expect(startNatsNode({ ...nats, partitions: 1, maxBytes: 61 * MIB })).rejects.toThrow(
      'raise disk_max_stream_bytes',
    );
    await expectService(await startNatsNode({ ...nats, maxBytes: 50 * MIB }));
  });

  it('is refused when the server cannot reserve its streams, and can then use fewer partitions', async () => {
    const nats = { ...(await account({ server: 'max_file_store: 250MB' })), maxBytes: 100 * MIB };
    await expect(startNatsNode({ ...nats, partitions: 8 })).rejects.toThrow(
      /Cannot create the NATS stream polymq-journal-2.*insufficient storage.*NATS_MAX_BYTES/,
    );
    await expectService(await startNatsNode({ ...nats, partitions: 2 }));
  });

  it.each([
    ['max_file', 'max_file: 40MB', 0],
    ['NATS_MAX_BYTES', 'max_file: 400MB', 40 * MIB],
  ])(
    'refuses sends before %s is reached, while there is still room to remove messages',
    async (_limit, jetstream, maxBytes) => {
      const { broker } = await startNatsNode({ ...(await account({ jetstream })), partitions: 2, maxBytes });
      const messages = [{ channel: channelName('orders'), body: randomBytes(MIB / 2) }];
      const send = () => broker.send(messages, { form: 'send', createMissing: true });
      const fill = async (): Promise<void> => {
        for (let sent = 0; sent < 78; sent++) await send();
      };
      await expect(fill()).rejects.toThrow('nearly full');
      const purged = await broker.purge(channelName('orders'), {
        ready: true,
        delayed: true,
        inFlight: true,
      });
      expect(purged.ready).toBeGreaterThan(60);
    },
  );

  it('needs one consumer, and takes over that of a stopped node', async () => {
    const nats = { ...(await account({ jetstream: 'max_consumers: 1' })), partitions: 2 };
    const first = await startNatsNode(nats);
    await expect(startNatsNode(nats)).rejects.toThrow('Raise max_consumers');
    await first.stop(0);
    await expectService(await startNatsNode(nats));
  });

  it.each([
    ['max_connections: 1', 'Raise max_connections'],
    ['max_subscriptions: 2', 'Raise max_subscriptions'],
    ['max_payload: 1024', 'max_payload'],
  ])('is refused with %s', async (limit, advice) => {
    await expect(startNatsNode(await account({ account: limit }))).rejects.toThrow(advice);
  });

  it('works with the lowest limits that the manual gives', async () => {
    const limits = 'max_connections: 4, max_subscriptions: 3, max_payload: 4096';
    const nats = { ...(await account({ account: limits, jetstream: 'max_consumers: 2' })), partitions: 3 };
    const nodes = [await startNatsNode(nats), await startNatsNode(nats)];
    for (const node of nodes) await expectService(node, 100_000);
    await expect(startNatsNode(nats)).rejects.toThrow('Raise max_connections');
  });

  it('uses the tier of its replica count', async () => {
    const nats = await tieredAccount({ R1: { disk_storage: -1, streams: 5, consumer: -1 } }, 1);
    await expect(startNatsNode({ ...nats, replicas: 3 })).rejects.toThrow('(tier R3), only for R1');
    await expect(startNatsNode({ ...nats, partitions: 3 })).rejects.toThrow('Raise max_streams to 7');
    await expectService(await startNatsNode({ ...nats, partitions: 2 }));
  });

  it('is refused when there is no tier for its consumer', async () => {
    const nats = await tieredAccount({ R3: { disk_storage: -1, streams: -1, consumer: -1 } }, 3);
    await expect(startNatsNode({ ...nats, replicas: 3 })).rejects.toThrow('has no tier R1');
  });
});
