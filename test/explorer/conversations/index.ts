import type { Step } from '../script.ts';
import type { World } from '../world/world.ts';
import { AMQP_OPTIONS } from './amqp-options.ts';
import { AMQP } from './amqp.ts';
import { AMQP10 } from './amqp10.ts';
import { AWS } from './aws.ts';
import { CONFIGURED } from './configured.ts';
import { DEAD_LETTERS } from './dead-letters.ts';
import { DIALECTS } from './dialects.ts';
import { ENDPOINTS } from './endpoints.ts';
import { KAFKA } from './kafka.ts';
import { MQTT } from './mqtt.ts';
import { NATIVE } from './native.ts';
import { PATTERNS } from './patterns.ts';
import { PUBSUB } from './pubsub.ts';
import { RESTARTS } from './restarts.ts';
import { ROUTES } from './routes.ts';
import { SCHEDULES } from './schedules.ts';
import { SERVICE_BUS } from './service-bus.ts';
import { SETTINGS } from './settings/index.ts';
import { SHARE_GROUPS } from './share-groups.ts';
import { STALE } from './stale.ts';
import { STOMP } from './stomp.ts';
import { check, Talk, type Conversation } from './talk.ts';
import { VERSIONS } from './versions.ts';
import { VOLUME } from './volume.ts';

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
