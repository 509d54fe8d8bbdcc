// The permissions block of docs/reference/own-nats.md is enough, and a node without one of them is refused at start.
import { randomBytes } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { jetstreamManager } from '@nats-io/jetstream';
import { connect } from '@nats-io/transport-node';
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { channelName } from '../../../src/core/channel-name.ts';
import { balanced } from '../../support/cluster/test-cluster.ts';
import { startNatsNode, warningLog } from '../../support/cluster/nats-node.ts';
import { natsMissing, startNats, type NatsServers } from '../../support/cluster/nats-server.ts';

const manual = readFileSync(join(import.meta.dirname, '../../../docs/reference/own-nats.md'), 'utf8');
const DOCUMENTED = /^permissions \{$[^]*?^\}$/m.exec(manual)?.[0] ?? 'the manual has no permissions block';
const PASSWORD = 'secret';
const ADMIN = { user: 'admin', pass: PASSWORD };
const PATIENTLY = { timeout: 60_000, interval: 100 };

/** A server configuration with an unrestricted user, and one user for each of these permission blocks. */
function configWith(blocks: Readonly<Record<string, string>>): string {
  const users = Object.entries({ admin: '', ...blocks }).map(
    ([user, block]) => `{\nuser: ${user}\npassword: ${PASSWORD}\n${block}\n}`,
  );
  return `accounts { APP { jetstream: enabled, users: [\n${users.join('\n')}\n] } }`;
}

describe.skipIf(natsMissing !== undefined)('a cluster with exactly the documented permissions', () => {
  it('serves, fails over and deletes old data on three NATS servers', async () => {
    const nats = await startNats({
      servers: 3,
      config: configWith({ poly: DOCUMENTED }),
      client: ADMIN,
    });
    onTestFinished(() => nats.stop());
    const log = warningLog();
    const settings = { url: nats.url, user: 'poly', password: PASSWORD, replicas: 3, partitions: 3 };
    const options = { log, limits: { checkpointEveryBytes: 256 << 10 } };
    const first = await startNatsNode(settings, options);
    const second = await startNatsNode(settings, options);
    await balanced([first, second]);

    const channels = ['a', 'b', 'c', 'd'].map((name) => channelName(name));
    const bodies = Array.from({ length: 10 }, () => randomBytes(50_000));
    for (const [i, body] of bodies.entries()) {
      const messages = channels.map((channel) => ({ channel, body }));
      await (i % 2 === 0 ? first : second).broker.send(messages, { form: 'send', createMissing: true });
    }
    await first.stop(0);

    for (const channel of channels) {
      const request = {
        channel,
        max: 10,
        waitMs: 0,
        dispatchMode: { kind: 'lease', leaseMs: 60_000 },
      } as const;
      const received = await vi.waitFor(() => second.broker.receive(request), PATIENTLY);
      expect(Buffer.concat(received.map(({ message }) => message.body)).equals(Buffer.concat(bodies))).toBe(
        true,
      );
      await second.broker.settle({ tokens: received, settlement: { kind: 'ack' }, durable: true });
    }

    const admin = await connect({ servers: nats.url.split(','), ...ADMIN });
    onTestFinished(() => admin.close());
    const { streams } = await jetstreamManager(admin);
    await vi.waitFor(async () => {
      const { state } = await streams.info('polymq-checkpoint-1');
      expect(state.messages).toBeLessThan(state.last_seq);
    }, PATIENTLY);
    expect(log.lines.filter((line) => /permission/i.test(line))).toEqual([]);
  });
});

describe.skipIf(natsMissing !== undefined)('a node that lacks one documented permission', () => {
  const lines = DOCUMENTED.split('\n');
  const subscribeAt = lines.findIndex((line) => line.includes('subscribe'));
  const cases = lines
    .map((line, at) => ({
      operation: at < subscribeAt ? 'publish' : 'subscribe',
      subject: /"(.*)"/.exec(line)?.[1] ?? '',
      user: `user${at}`,
      block: lines.toSpliced(at, 1).join('\n'),
    }))
    // Listing consumers is needed only when max_consumers has been reached.
    .filter(({ subject }) => subject !== '' && subject !== '$JS.API.CONSUMER.*.KV_polymq-cluster');
  let nats: NatsServers;
  beforeAll(async () => {
    const config = configWith(Object.fromEntries(cases.map(({ user, block }) => [user, block])));
    nats = await startNats({ config, client: ADMIN });
  });
  afterAll(() => nats.stop());

  // Creating a stream comes first, while there is none.
  it.each(
    cases.toSorted((a, b) => Number(b.subject.includes('CREATE')) - Number(a.subject.includes('CREATE'))),
  )('is refused without $operation to $subject', async ({ operation, subject, user }) => {
    await expect(startNatsNode({ url: nats.url, user, password: PASSWORD })).rejects.toThrow(
      `not allowed to ${operation} to ${subject.replace(/[*>].*/, '')}`,
    );
  });
});
