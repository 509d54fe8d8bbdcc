import type { JsonObject } from '@bufbuild/protobuf';
import { right, type RuledServer, type Right } from './policy-cases.ts';
import * as calls from './pubsub-calls.ts';

const PROJECT = 'projects/p';
export const topicName = (id: string): string => `${PROJECT}/topics/${id}-row`;
export const subscriptionName = (id: string): string => `${PROJECT}/subscriptions/${id}-row`;
export const snapshotName = (id: string): string => `${PROJECT}/snapshots/${id}-row`;
export const schemaName = (id: string): string => `${PROJECT}/schemas/${id}-row`;
const AVRO = JSON.stringify({ type: 'record', name: 'R', fields: [{ name: 'a', type: 'int' }] });

export const topic = (id: string, access: Right['access']): Right =>
  right('EventsStore', access, `gcp.${id}-row`);
export const subscription = (id: string, access: Right['access']): Right =>
  right('Queues', access, `gcp.sub.${id}-row`);
export const snapshot = (id: string, access: Right['access']): Right =>
  right('Queues', access, `gcp.snapshot.${id}-row`);
export const schema = (id: string, access: Right['access']): Right =>
  right('EventsStore', access, `gcp.schema.${id}-row`);
const schemaOf = (id: string): JsonObject => ({
  name: schemaName(id),
  type: 'AVRO',
  definition: AVRO,
});

const quiet = (work: Promise<unknown>): Promise<void> =>
  work.then(
    () => undefined,
    () => undefined,
  );

/** Makes what RPCs are about. */
export class PubsubWorld {
  readonly #server: () => RuledServer;

  constructor(server: () => RuledServer) {
    this.#server = server;
  }

  rest(name: string, request: JsonObject): Promise<JsonObject> {
    return calls.rest(this.#server().running, name, request);
  }

  topic(id: string): Promise<void> {
    return quiet(this.rest('CreateTopic', { name: topicName(id) }));
  }

  async subscription(id: string, of = id): Promise<void> {
    await this.topic(of);
    await quiet(this.rest('CreateSubscription', { name: subscriptionName(id), topic: topicName(of) }));
  }

  async snapshot(id: string): Promise<void> {
    await this.subscription(id);
    await quiet(this.rest('CreateSnapshot', { name: snapshotName(id), subscription: subscriptionName(id) }));
  }

  schema(id: string): Promise<void> {
    return quiet(this.rest('CreateSchema', { parent: PROJECT, schemaId: `${id}-row`, schema: schemaOf(id) }));
  }
}
