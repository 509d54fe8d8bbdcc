import { connect } from 'amqplib';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { channelName } from '../../../src/core/channel-name.ts';
import type { Delivery } from '../../../src/core/queue-types.ts';
import { MemoryJournal } from '../../../src/journal/memory/index.ts';
import { table } from '../../support/protocol-helpers/amqp-frames.ts';
import { RawAmqp } from '../../support/protocol-helpers/raw-amqp.ts';
import type { AmqpServer } from './amqp-server.ts';
import { ONE_NODE, startAmqpServer } from './amqp-server.ts';

const TAG = 'amqp.message-id';
const UUID = /^[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}$/;

describe('the tag amqp.message-id', () => {
  let server: AmqpServer;

  beforeEach(async () => {
    server = await startAmqpServer();
    const raw = await RawAmqp.open(server.port);
    const deadLetter = { 'x-dead-letter-exchange': '', 'x-dead-letter-routing-key': 'dead' };
    await raw.declare('dead', { durable: true });
    await raw.declare('q', { durable: true, arguments: table(deadLetter) });
    await raw.close();
  });
  afterEach(() => server.stop());

  async function publish(...messageIds: (string | undefined)[]): Promise<void> {
    const connection = await connect(server.url);
    const channel = await connection.createConfirmChannel();
    for (const messageId of messageIds)
      channel.sendToQueue('q', Buffer.from('same'), { persistent: true, ...(messageId && { messageId }) });
    await channel.waitForConfirms();
    await connection.close();
  }

  const receive = (queue: string): Promise<readonly Delivery[]> =>
    server.broker.receive({
      channel: channelName(`amqp.default.${queue}`),
      max: 10,
      waitMs: 10_000,
      dispatchMode: { kind: 'lease', leaseMs: 0 },
    });

  const tagsOf = (deliveries: readonly Delivery[]): (string | undefined)[] =>
    deliveries.map(({ message }) => message.tags.get(TAG));

  it("is the publisher's id, or else a UUID of its own for each message", async () => {
    await publish('mine', undefined, undefined);
    const deliveries = await receive('q');
    const tags = tagsOf(deliveries);
    expect(tags).toEqual(['mine', expect.stringMatching(UUID), expect.stringMatching(UUID)]);
    expect(new Set(tags).size).toBe(3);
    expect(tags).toEqual(deliveries.map(({ message }) => message.id));
  });

  it('stays the same after a redelivery, a restart and dead-lettering', ONE_NODE, async () => {
    await publish(undefined);
    const tokens = await receive('q');
    const minted = tagsOf(tokens);
    expect(minted).toEqual([expect.stringMatching(UUID)]);
    await server.broker.settle({ tokens, settlement: { kind: 'nack', to: 'origin', cause: 'failed' } });
    expect(tagsOf(await receive('q'))).toEqual(minted);

    await server.stop();
    server = await startAmqpServer({ journal: new MemoryJournal({ image: server.journal.image() }) });
    const restarted = await receive('q');
    expect(tagsOf(restarted)).toEqual(minted);
    await server.broker.settle({ tokens: restarted, settlement: { kind: 'reject' } });
    expect(tagsOf(await receive('dead'))).toEqual(minted);
  });

  it('does not become a property for AMQP consumers', async () => {
    await publish(undefined);
    const tokens = await receive('q');
    expect(tagsOf(tokens)).toEqual([expect.stringMatching(UUID)]);
    await server.broker.settle({ tokens, settlement: { kind: 'nack', to: 'origin', cause: 'failed' } });
    const raw = await RawAmqp.open(server.port);
    const answer = await raw.get('q');
    await raw.close();
    expect(answer).toContain('"same"');
    expect(answer).not.toContain('messageId');
  });
});
