import { describe, expect, it } from 'vitest';
import { ACCEPTED, stateValue } from '../../../src/transport/amqp10/delivery-state.ts';
import { NULL, of } from '../../../src/transport/amqp10/types/value.ts';
import { useServer } from '../../support/broker/server.ts';
import { Namespace, ownServer } from './namespace.ts';
import { resultOf, text, WirePeer } from './wire-peer.ts';
import { completion } from './wire-steps.ts';

const server = useServer({
  connectors: ['service-bus', 'amqp', 'native'],
  config: {
    connectors: {
      amqp10: { enable: true, defaultDialect: 'service-bus' },
      serviceBus: { maxMessageKilobytes: 16 },
    },
  },
});
const namespace = new Namespace(server);
const addressed = (to: string, body = 'new') => text(body, { properties: { to } });

async function begin(listener: string) {
  const name = await namespace.create('queue');
  const peer = await WirePeer.connect(server().address(listener).port, { sasl: { mechanism: 'ANONYMOUS' } });
  await peer.coordinator();
  const { handle: relay } = await peer.attach('sender', '', { receiverSettleMode: 0 });
  const transactionId = await peer.declare();
  const state = stateValue({ kind: 'transactional', transactionId, outcome: ACCEPTED });
  let id = 100;
  /** These two do not wait for an answer. */
  const send = (payload: Buffer, handle = relay) =>
    peer.wire.write(
      'transfer',
      [
        of.uint(handle),
        of.uint(id++),
        of.binary(Buffer.alloc(1)),
        of.uint(0),
        of.boolean(true),
        NULL,
        NULL,
        state,
      ],
      { payload },
    );
  const accept = (delivery: number) =>
    peer.wire.write('disposition', [of.boolean(true), of.uint(delivery), NULL, of.boolean(true), state]);
  return { name, peer, relay, transaction: transactionId, send, accept };
}

type Begun = Awaited<ReturnType<typeof begin>>;

const PARTS: Record<string, (begun: Begun) => unknown> = {
  'a message without an address': ({ send }) => send(text('lost')),
  'a message for a missing entity': ({ send }) => send(addressed('missing')),
  "a message for RabbitMQ's dialect": ({ send }) => send(addressed('/queues/q')),
  "a message for KubeMQ's dialect": ({ send }) => send(addressed('queues/q')),
  'a settled message that is too large': async ({ send, peer, name }) =>
    send(text('x'.repeat(20_000)), await peer.sender(name)),
  'a message on a refused link': async ({ send, peer, relay }) => {
    await expect(peer.sender('missing')).rejects.toThrow('not-found');
    send(text('lost'), relay + 1);
  },
  'the settlement of an unknown delivery': ({ accept }) => accept(77),
  'a refused management request': ({ peer, name, transaction }) =>
    peer.manage(name, 'update-disposition', completion(of.uuid(crypto.randomUUID())), { transaction }),
};

describe.each(['service-bus', 'amqp'])('on the port of %s', (listener) => {
  it("a link without a target routes by 'to', also just before a commit", async () => {
    const { name, peer, relay, transaction, send } = await begin(listener);
    for (const body of ['a', 'b']) send(addressed(name, body));
    expect(await peer.discharge(transaction)).toBe('accepted');
    expect(resultOf(await peer.send(relay, addressed(`${name}/$DeadLetterQueue`)))).toBe('amqp:not-allowed');
    expect(resultOf(await peer.send(relay, addressed(name, 'c')))).toBe('accepted');
    expect(await peer.peek(name)).toEqual(['a', 'b', 'c']);
  });

  it.each(Object.entries(PARTS))('a commit fails after %s', async (_, part) => {
    const begun = await begin(listener);
    const { name, peer, transaction, send } = begun;
    send(addressed(name));
    await part(begun);
    expect(await peer.discharge(transaction)).toMatch(/^(amqp|com.microsoft):/);
    expect(await (await WirePeer.connect(namespace.port)).peek(name)).toEqual([]);
  });
});

it('fails a commit after a settlement in another dialect', async () => {
  const { peer, transaction, accept } = await begin('amqp');
  const { handle } = await peer.attach('sender', 'queues/other', { receiverSettleMode: 0 });
  await peer.send(handle, text('x'));
  peer.wire.credit(await peer.receiver('queues/other', { receiverSettleMode: 0 }), 1);
  accept((await peer.wire.receive()).id);
  expect(await peer.discharge(transaction)).toBe('amqp:not-implemented');
});

it('needs the right to send on a link without a target', async () => {
  const { port } = await ownServer({}, [{ name: 'reader', key: 'secret', rights: ['Listen'] }]);
  await expect((await WirePeer.connect(port)).sender('')).rejects.toThrow('amqp:unauthorized-access');
  const peer = await WirePeer.connect(port, { sasl: { mechanism: 'PLAIN', response: '\0reader\0secret' } });
  expect(resultOf(await peer.send(await peer.sender(''), addressed('q')))).toBe('amqp:unauthorized-access');
});
