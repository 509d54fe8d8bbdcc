import { amqpConsumer, amqpProducer } from './amqp.ts';
import { snsProducer, sqsConsumer, sqsProducer } from './aws.ts';
import { nativeConsumer, nativeProducer } from './native.ts';
import { pubsubConsumer, pubsubProducer } from './pubsub.ts';
import type { Consumer, ConsumerName, Endpoints, Producer, ProducerName } from './wire.ts';

export * from './wire.ts';

type Opener<T> = (endpoints: Endpoints, queue: string) => Promise<T>;

/** Each one connects and creates the queue through its own protocol. */
export const openProducer: Readonly<Record<ProducerName, Opener<Producer>>> = {
  SQS: sqsProducer,
  SNS: snsProducer,
  'Pub/Sub': pubsubProducer,
  AMQP: amqpProducer,
  native: nativeProducer,
};

export const openConsumer: Readonly<Record<ConsumerName, Opener<Consumer>>> = {
  SQS: sqsConsumer,
  'Pub/Sub': pubsubConsumer,
  AMQP: amqpConsumer,
  native: nativeConsumer,
};
