import { amqp10Anonymous } from '../../support/uniform-clients/amqp10.ts';
import { encode } from '../../support/uniform-clients/amqp10-peer.ts';
import { throughExchange } from '../../support/uniform-clients/rabbitmq.ts';
import { amqpDriver } from './amqp.ts';
import { using } from './client.ts';
import type { Driver } from './driver.ts';
import { answerTo, LARGE_BYTES } from './raw.ts';

/** The resources of the AMQP driver, over AMQP 1.0 with RabbitMQ's addresses. */
export const amqp10Driver: Driver = {
  ...amqpDriver,
  ...using(throughExchange(amqp10Anonymous)),
  name: 'AMQP 1.0',
  greeting: 'AMQP\x03\x01\x00\x00',
  errors: {
    unauthenticated: /Failed to authenticate: 1|unauthorized-access: A valid login/,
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
      const { peer } = await amqp10Anonymous.connect({ port: portOf });
      // The library's encoder is recursive, and every depth beyond the limit is refused alike.
      const nested = Array.from({ length: Math.min(depth, 200) }).reduce<unknown>((inner) => [inner], null);
      const message = encode({ body: '' }, { message_annotations: { 'x-nested': nested } });
      await peer.send(await peer.sender('/exchanges/amq.direct'), message).finally(() => peer.close());
    },
    refusal: /nest|deep/i,
  },
};
