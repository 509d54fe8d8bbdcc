import { addAmqp } from './amqp.js';
import { addAmqp10 } from './amqp10.js';
import { addAws } from './aws.js';
import { addCloudEvents } from './cloudevents.js';
import { addEventBridge } from './eventbridge.js';
import { addKafka } from './kafka.js';
import type { Load } from './load.js';
import { addMqtt } from './mqtt.js';
import { addNative, addRest } from './native.js';
import { addPubSub } from './pubsub.js';
import { addRoutes } from './routes.js';
import { addServiceBus } from './service-bus.js';
import { addStomp } from './stomp.js';

type Add = (load: Load, port: (listener: string) => number) => Promise<void>;

/** The parts of the load, by the names that `--only` takes. */
export const PROTOCOLS: Readonly<Record<string, Add>> = {
  aws: (load, port) => addAws(load, port('aws')),
  pubsub: (load, port) => addPubSub(load, port('gcp')),
  amqp: (load, port) => addAmqp(load, port('amqp')),
  native: async (load, port) => {
    await addNative(load, port('native-grpc'));
    addRest(load, port('native-rest'));
  },
  kafka: (load, port) => addKafka(load, port('kafka')),
  'service-bus': (load, port) => addServiceBus(load, port('service-bus')),
  eventbridge: (load, port) => addEventBridge(load, port('aws')),
  mqtt: (load, port) => addMqtt(load, port('mqtt')),
  amqp10: (load, port) => addAmqp10(load, port('amqp')),
  stomp: (load, port) => addStomp(load, port('stomp-websocket')),
  cloudevents: (load, port) => addCloudEvents(load, port('native-rest')),
  routes: addRoutes,
};
