import type { Course } from '../../flow-script.ts';
import type { QueueSpec } from '../queues.ts';
import type { Scene } from '../scene.ts';
import { AMQP_WAYS } from './amqp.ts';
import { CLIENT_WAYS } from './clients.ts';
import { CLOUD_WAYS } from './cloud.ts';
import { MQTT_WAYS } from './mqtt.ts';
import { ROUTE_WAYS } from './routes.ts';
import { SERVICE_BUS_WAYS } from './service-bus.ts';
import type { Path, Way } from './way.ts';

/** A shape takes the ways of one family. */
export const WAY_FAMILIES = {
  clients: CLIENT_WAYS,
  amqp: AMQP_WAYS,
  mqtt: MQTT_WAYS,
  servicebus: SERVICE_BUS_WAYS,
  cloud: CLOUD_WAYS,
  routes: ROUTE_WAYS,
} as const;

export const WAYS: Readonly<Record<string, Way>> = Object.assign({}, ...Object.values(WAY_FAMILIES));

export function buildPath(scene: Scene, course: Course, targets: readonly QueueSpec[]): Promise<Path> {
  const { way, into, from = '', isStaged = false } = course;
  return WAYS[way]!.build({ scene, into, targets, from, isStaged });
}
