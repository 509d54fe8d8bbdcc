import type { Message } from 'amqplib';
import { describe, expect, it, onTestFinished } from 'vitest';
import { AmqpNodes, clientOf, manage, PATIENTLY } from '../../support/cluster/amqp-nodes.ts';
import { natsMissing, startNats } from '../../support/cluster/nats-server.ts';

const KEYS = 6;
const MESSAGES = 600;

describe.skipIf(natsMissing !== undefined)("AMQP's ordered groups in a cluster", () => {
  it("keep their order, and one message each, when the queue's leader is killed", async () => {
    const nodes = new AmqpNodes(await startNats());
    onTestFinished(() => nodes.stop());
    const [first, victim, third] = await nodes.startThree({ NATS_LEASE_MS: '4000' });
    const clients = await Promise.all([clientOf(first), clientOf(third)]);
    const { channel } = clients[0];
    const queue = await nodes.queueAt(victim, clients[0], { arguments: { 'x-queue-type': 'quorum' } });
    for (let n = 0; n < MESSAGES; n++)
      channel.sendToQueue(queue, Buffer.from(String(n)), { headers: { customer: n % KEYS } });
    await channel.waitForConfirms();
    const definition = { 'group-mode': 'ordered', 'group-header': 'customer' };
    expect((await manage(third, 'policies/%2F/groups', 'PUT', { pattern: queue, definition })).status).toBe(
      201,
    );

    const next = Array.from({ length: KEYS }, (_, key) => key);
    const problems: string[] = [];
    const kept: (() => void)[] = [];
    let killed: Promise<unknown> | undefined;
    for (const client of clients)
      await client.channel.consume(queue, (message) => {
        const n = Number(message!.content.toString());
        if (n !== next[n % KEYS]) problems.push(`${n} came in place of ${next[n % KEYS]}`);
        const finish = () => {
          next[n % KEYS] = n + KEYS;
          client.channel.ack(message as Message);
        };
        // The first two keys stay busy through the failover, while the others keep moving.
        if (n < 2 && !message!.fields.redelivered) kept.push(finish);
        else finish();
        if (n >= MESSAGES / 3) killed ??= victim.kill('SIGKILL');
      });
    await expect.poll(() => next.slice(2).every((n) => n >= MESSAGES), PATIENTLY).toBe(true);
    await killed;
    expect([problems, kept.length]).toEqual([[], 2]);
    for (const finish of kept) finish();
    await expect.poll(() => next.every((n) => n >= MESSAGES), PATIENTLY).toBe(true);
    expect(problems).toEqual([]);
  });
});
