import type { Load } from './load.js';

/** The parts of the load, by the names that `--only` takes. Each loads its client library only when it is used. */
export const PROTOCOLS: Readonly<Record<string, (load: Load) => Promise<void>>> = {
  aws: async (load) => (await import('./parts/aws.js')).addAws(load),
  pubsub: async (load) => (await import('./parts/pubsub.js')).addPubSub(load),
  amqp: async (load) => (await import('./parts/amqp.js')).addAmqp(load),
  native: async (load) => (await import('./parts/native.js')).addNative(load),
  kafka: async (load) => (await import('./parts/kafka.js')).addKafka(load),
  'service-bus': async (load) => (await import('./parts/service-bus.js')).addServiceBus(load),
  eventbridge: async (load) => (await import('./parts/aws.js')).addEventBridge(load),
  mqtt: async (load) => (await import('./parts/mqtt.js')).addMqtt(load),
  amqp10: async (load) => (await import('./parts/amqp.js')).addAmqp10(load),
  stomp: async (load) => (await import('./parts/amqp.js')).addStomp(load),
  cloudevents: async (load) => (await import('./parts/cloudevents.js')).addCloudEvents(load),
  routes: async (load) => (await import('./parts/mqtt.js')).addRoute(load),
};
