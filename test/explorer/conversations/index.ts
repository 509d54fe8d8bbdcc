import type { Step } from '../script.js';
import type { World } from '../world/world.js';
import { AMQP_OPTIONS } from './amqp-options.js';
import { AMQP } from './amqp.js';
import { AMQP10 } from './amqp10.js';
import { AWS } from './aws.js';
import { CONFIGURED } from './configured.js';
import { DEAD_LETTERS } from './dead-letters.js';
import { DIALECTS } from './dialects.js';
import { ENDPOINTS } from './endpoints.js';
import { KAFKA } from './kafka.js';
import { MQTT } from './mqtt.js';
import { NATIVE } from './native.js';
import { PATTERNS } from './patterns.js';
import { PUBSUB } from './pubsub.js';
import { RESTARTS } from './restarts.js';
import { ROUTES } from './routes.js';
import { SCHEDULES } from './schedules.js';
import { SERVICE_BUS } from './service-bus.js';
import { SETTINGS } from './settings/index.js';
import { SHARE_GROUPS } from './share-groups.js';
import { STALE } from './stale.js';
import { STOMP } from './stomp.js';
import { check, Talk, type Conversation } from './talk.js';
import { VERSIONS } from './versions.js';
import { VOLUME } from './volume.js';

export const CONVERSATIONS: Readonly<Record<string, readonly Conversation[]>> = {
  amqp: [...AMQP, ...AMQP_OPTIONS],
  amqp10: AMQP10,
  aws: [...AWS, ...PATTERNS, ...SCHEDULES],
  configured: CONFIGURED,
  dialects: DIALECTS,
  endpoints: [...ENDPOINTS, ...DEAD_LETTERS],
  kafka: [...KAFKA, ...SHARE_GROUPS],
  mqtt: MQTT,
  native: NATIVE,
  pubsub: PUBSUB,
  restarts: RESTARTS,
  routes: ROUTES,
  servicebus: SERVICE_BUS,
  settings: SETTINGS,
  stale: STALE,
  stomp: STOMP,
  versions: VERSIONS,
  volume: VOLUME,
};

export function findConversation(about: string): Conversation {
  const [group, subject] = about.split(' ');
  return CONVERSATIONS[group!]!.find((one) => one.name === subject)!;
}

export async function converse(world: World, { about, name }: Step<'converse'>): Promise<void> {
  const conversation = findConversation(about);
  const talk = new Talk(world, name);
  await conversation(talk);
  check('Options that were not set', conversation.sets?.filter((one) => !talk.options.has(one)) ?? [], []);
  await talk.end();
}
