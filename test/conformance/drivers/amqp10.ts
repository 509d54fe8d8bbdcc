import { RELEASED, type DeliveryState } from '../../../src/transport/amqp10/delivery-state.js';
import { as, NULL, of, type FieldsInput, type Value } from '../../../src/transport/amqp10/types/value.js';
import { data, LinkClient, plainLogin, type TestLink } from '../../support/clients/amqp10-links.js';
import { amqpDriver } from './amqp.js';
import type { Driver } from './driver.js';
import { answerTo, LARGE_BYTES } from './raw.js';

const exchangeOf = (name: string): string => `${name}-exchange`;

function requireAccepted(state: DeliveryState): void {
  if (state.kind !== 'rejected') return;
  throw new Error(`rejected ${state.error?.condition ?? ''}: ${state.error?.description ?? ''}`);
}

/** The resources of the AMQP driver, over AMQP 1.0 with RabbitMQ's addresses. */
export const amqp10Driver: Driver = {
  ...amqpDriver,
  name: 'AMQP 1.0',
  greeting: 'AMQP\x03\x01\x00\x00',
  errors: {
    unauthenticated: /SASL failed with code 1|unauthorized-access: A valid login/,
    forbidden: /amqp:unauthorized-access/,
    unavailable: /rejected|resource-limit-exceeded/,
    tooLarge: /message-size-exceeded.*\b4096\b/,
  },
  largeRequest: {
    begin(port) {
      const frameHead = Buffer.from([0, 0, 0, 0, 2, 0, 0, 0]);
      frameHead.writeUInt32BE(LARGE_BYTES);
      return answerTo(port, Buffer.concat([Buffer.from('AMQP\0\x01\0\0'), frameHead]), /framing-error/);
    },
    refusal: /framing-error/,
  },
  nesting: {
    async send(portOf, depth) {
      const client = await LinkClient.connect(portOf('amqp'));
      // The test's encoder is recursive, and every depth beyond the limit is refused alike.
      const nested = Array.from({ length: Math.min(depth, 200) }).reduce<Value>((a) => of.list([a]), NULL);
      const sender = await client.sender('/exchanges/amq.direct');
      const state = await sender.send({ messageAnnotations: { 'x-nested': nested }, body: data('') });
      await client.close();
      requireAccepted(state);
    },
    refusal: /nest|deep/i,
  },

  async connect({ port, authority, login }) {
    const client = await LinkClient.connect(port, {
      authority,
      ...plainLogin(login?.user ?? 'guest', login?.token ?? 'guest'),
    });
    const manage = async (method: string, to: string, body?: FieldsInput): Promise<void> => {
      const answer = await client.manage(method, to, body);
      if (Number(answer.status) >= 400) throw new Error(`${answer.status} ${as.text(answer.body) ?? ''}`);
    };
    const create = async (name: string, match: FieldsInput = {}): Promise<void> => {
      await manage('PUT', `/queues/${name}`, {});
      await manage('PUT', `/exchanges/${exchangeOf(name)}`, { type: of.string('headers') });
      const ends = { source: of.string(exchangeOf(name)), destination_queue: of.string(name) };
      await manage('POST', '/bindings', {
        ...ends,
        binding_key: of.string(''),
        arguments: of.stringMap(match),
      });
    };
    const receivers = new Map<string, TestLink>();
    return {
      create: (name) => create(name),
      createForRed: (name) => create(name, { colour: of.string('red') }),
      async remove(name) {
        await manage('DELETE', `/queues/${name}`);
        await manage('DELETE', `/exchanges/${exchangeOf(name)}`);
      },
      async send(name, body, colour) {
        const sender = await client.sender(undefined);
        const message = {
          header: { durable: true },
          properties: { to: `/exchanges/${exchangeOf(name)}` },
          applicationProperties: { colour: of.string(colour) },
          body: data(body),
        };
        requireAccepted(await sender.send(message).finally(() => sender.close()));
      },
      async receive(name) {
        const known = receivers.get(name);
        const receiver =
          known !== undefined && known.ended === undefined ? known : await client.receiver(`/queues/${name}`);
        receivers.set(name, receiver);
        const [message] = await receiver.drain(1);
        if (message === undefined) return undefined;
        // Settlements have no answer, so a request that has one follows them.
        const confirmed = (state?: DeliveryState) => () => (
          message.settle(state),
          manage('GET', `/queues/${name}`)
        );
        return {
          body: message.text ?? '',
          attributes: Object.fromEntries(
            [...message.applicationProperties].map(([key, one]) => [key, as.text(one)]),
          ),
          ack: confirmed(),
          release: confirmed(RELEASED),
        };
      },
      close: () => client.close(),
    };
  },
};
