import { describe, expect, it, onTestFinished } from 'vitest';
import { channelName } from '../../../src/core/channel-name.ts';
import { MemoryJournal } from '../../../src/journal/memory/index.ts';
import type { DeliveryState } from '../../../src/transport/amqp10/delivery-state.ts';
import { of } from '../../../src/transport/amqp10/types/value.ts';
import { startServer } from '../../support/broker/server.ts';
import { data, LinkClient } from '../../support/protocol-helpers/amqp10-links.ts';

const durable = (text: string) => ({ header: { durable: true }, body: data(text) });

async function start(journal = new MemoryJournal()) {
  const queues = ['in', 'out'].map((name) => ({ name, arguments: { 'x-queue-type': 'quorum' } }));
  const server = await startServer({
    connectors: ['amqp'],
    journal,
    config: { connectors: { amqp: { queues } } },
  });
  const client = await LinkClient.connect(server.address('amqp').port);
  onTestFinished(() => {
    client.wire.destroy();
    return server.stop(0);
  });
  const statsOf = (queue: string) => server.broker.queueStats(channelName(`amqp.default.${queue}`))!;
  const depths = () => queues.map(({ name }) => statsOf(name).ready + statsOf(name).inFlight);
  return { journal, client, statsOf, depths };
}

/** The client forwards the first message during an alarm. It then gets the second one, and accepts it without a copy. */
async function relayDuringAlarm(outcome: DeliveryState) {
  const broker = await start();
  const { journal, client, statsOf } = broker;
  const input = await client.sender('/queues/in');
  const output = await client.sender('/queues/out');
  for (const text of ['forwarded', 'later']) await input.send(durable(text));
  const receiver = await client.receiver('/queues/in');
  const original = await receiver.grant(1).next();
  journal.faults.lowSpace = true;
  await output.write(durable('copy'), false);
  original.settle(outcome);
  (await receiver.grant(1).next()).settle();
  await expect.poll(() => statsOf('in').acknowledged).toBeGreaterThan(0);
  await receiver.drain();
  return broker;
}

describe.each<DeliveryState>([
  { kind: 'accepted' },
  { kind: 'rejected' },
  {
    kind: 'modified',
    undeliverableHere: true,
    annotations: new Map([['x-opt-reason', of.string('forwarded')]]),
  },
])('an original that is $kind behind its blocked copy', (outcome) => {
  it('survives a crash, and does not keep later messages from being acknowledged', async () => {
    const { journal } = await relayDuringAlarm(outcome);
    await journal.flush();
    const { client } = await start(new MemoryJournal({ image: journal.image() }));
    expect(await (await client.receiver('/queues/in')).drain()).toMatchObject([{ text: 'forwarded' }]);
  });

  it('is removed when the alarm has ended', async () => {
    const { journal, depths } = await relayDuringAlarm(outcome);
    expect(depths()).toEqual([1, 0]);
    journal.faults.lowSpace = false;
    await expect.poll(depths).toEqual([0, 1]);
  });

  it('is requeued if the connection is lost', async () => {
    const { client, statsOf } = await relayDuringAlarm(outcome);
    client.wire.destroy();
    await expect.poll(() => statsOf('in'), { timeout: 5000 }).toMatchObject({ ready: 1, inFlight: 0 });
  });
});
