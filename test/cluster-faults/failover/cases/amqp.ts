import { amqp, type AmqpClient, type AmqpDelivery } from '../../../support/uniform-clients/amqp.ts';
import { amqp10 } from '../../../support/uniform-clients/amqp10.ts';
import type { TransactionalClient } from '../../../support/uniform-clients/client.ts';
import { stomp } from '../../../support/uniform-clients/stomp.ts';
import { casesOf, listening, purging, receiving, sending, settling, type Trial } from '../trial.ts';

const PUSHED = { consuming: { prefetch: 5 } };
const UNANSWERED = { waits: 'maybe' } as const;

/** Later acknowledgements of an AMQP channel would belong to a transaction too, so this has a connection of its own. */
const transacting =
  (protocol: typeof amqp | typeof stomp, end: 'commit' | 'rollback') => async (trial: Trial) => {
    const client: TransactionalClient = await protocol.connect(trial.node, trial.signal);
    await trial.send();
    const consumer = await client.consume(trial.name, { prefetch: 0 });
    const held = await trial.next(() => consumer.take(1, 250));
    const transaction = await client.begin();
    const message = trial.message();
    await transaction.send(trial.name, [message]);
    await transaction.ack!([held]);
    trial.removed(end === 'commit' ? held : message);
    if (end === 'rollback') trial.released(held);
    return async () => {
      await transaction[end]();
      void client.close();
    };
  };

const requeuing =
  (requeue: (client: AmqpClient, held: AmqpDelivery) => unknown) => async (trial: Trial<AmqpClient>) => {
    const held = (await trial.hold()) as AmqpDelivery;
    trial.released(held);
    return async () => {
      await requeue(trial.client, held);
      await trial.settle('ack', await trial.take());
    };
  };

const channel = casesOf(amqp, PUSHED);
export const AMQP_CASES = [
  channel('basic.publish', sending(2)),
  casesOf(amqp)('basic.get', receiving),
  channel('basic.consume', receiving),
  channel('basic.consume', listening, { how: 'waiting' }),
  channel('basic.ack', settling('ack', 2), UNANSWERED),
  channel('basic.nack', settling('release'), UNANSWERED),
  channel(
    'basic.reject',
    requeuing((client, { raw }) => client.channel.reject(raw, true)),
  ),
  channel(
    'basic.recover',
    requeuing((client) => client.channel.recover()),
  ),
  channel(
    'basic.cancel',
    async ({ client, name }) => {
      const consumer = await client.consume(name);
      return () => consumer.stop!();
    },
    UNANSWERED,
  ),
  channel(
    'basic.qos',
    async (trial) => {
      await trial.send();
      return () => {
        void trial.send().catch(() => undefined);
        return trial.client.channel.prefetch(5);
      };
    },
    { how: 'behind a publish', waits: 'never' },
  ),
  channel(
    'queue.purge',
    purging(({ client, name }) => client.channel.purgeQueue(name)),
  ),
  channel('tx.commit', transacting(amqp, 'commit')),
  channel('tx.rollback', transacting(amqp, 'rollback'), { waits: 'never' }),
];

const frame = casesOf(stomp, PUSHED);
export const STOMP_CASES = [
  frame('SEND', sending(2)),
  frame('SUBSCRIBE', receiving),
  frame('SUBSCRIBE', listening, { how: 'waiting' }),
  casesOf(stomp)('UNSUBSCRIBE', settling('release'), UNANSWERED),
  frame('ACK', settling('ack', 2), UNANSWERED),
  frame('NACK', settling('release'), UNANSWERED),
  frame('COMMIT', transacting(stomp, 'commit')),
  frame('ABORT', transacting(stomp, 'rollback'), { waits: 'never' }),
];

const link = casesOf(amqp10, PUSHED);
export const RABBITMQ_LINK_CASES = [
  link('sender', sending(2)),
  link('receiver', receiving),
  link('receiver', listening, { how: 'waiting' }),
  ...(['ack', 'release', 'reject'] as const).map((how) =>
    link('receiver', settling(how), { ...UNANSWERED, how }),
  ),
];
