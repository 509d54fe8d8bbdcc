import type { Step } from '../script.js';
import type { World } from '../world/world.js';
import { AMQP } from './amqp.js';
import { AMQP10 } from './amqp10.js';
import { AWS } from './aws.js';
import { KAFKA } from './kafka.js';
import { MQTT } from './mqtt.js';
import { NATIVE } from './native.js';
import { PATTERNS } from './patterns.js';
import { PUBSUB } from './pubsub.js';
import { ROUTES } from './routes.js';
import { SERVICE_BUS } from './service-bus.js';
import { STOMP } from './stomp.js';
import { Talk, type Conversation } from './talk.js';

export const CONVERSATIONS: Readonly<Record<string, readonly Conversation[]>> = {
  amqp: AMQP,
  amqp10: AMQP10,
  aws: [...AWS, ...PATTERNS],
  kafka: KAFKA,
  mqtt: MQTT,
  native: NATIVE,
  pubsub: PUBSUB,
  routes: ROUTES,
  servicebus: SERVICE_BUS,
  stomp: STOMP,
};

export async function converse(world: World, { about, name }: Step<'converse'>): Promise<void> {
  const [protocol, subject] = about.split(' ');
  const talk = new Talk(world, name);
  await CONVERSATIONS[protocol!]!.find((one) => one.name === subject)!(talk);
  await talk.end();
}
