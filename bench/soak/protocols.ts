import type { Load } from './load.ts';

/** The parts of the load, by the names that `--only` takes. Each loads its client library only when it is used. */
export const PROTOCOLS: Readonly<Record<string, (load: Load) => Promise<void>>> = {
  aws: async (load) => (await import('./parts/aws.ts')).addAws(load),
  pubsub: async (load) => (await import('./parts/pubsub.ts')).addPubSub(load),
  amqp: async (load) => (await import('./parts/amqp.ts')).addAmqp(load),
  native: async (load) => (await import('./parts/native.ts')).addNative(load),
  kafka: async (load) => (await import('./parts/kafka.ts')).addKafka(load),
  'service-bus': async (load) => (await import('./parts/service-bus.ts')).addServiceBus(load),
  eventbridge: async (load) => (await import('./parts/aws.ts')).addEventBridge(load),
  mqtt: async (load) => (await import('./parts/mqtt.ts')).addMqtt(load),
  amqp10: async (load) => (await import('./parts/amqp.ts')).addAmqp10(load),
  stomp: async (load) => (await import('./parts/amqp.ts')).addStomp(load),
  cloudevents: async (load) => (await import('./parts/cloudevents.ts')).addCloudEvents(load),
  routes: async (load) => (await import('./parts/mqtt.ts')).addRoute(load),
};
