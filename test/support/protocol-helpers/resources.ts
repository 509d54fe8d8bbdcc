import { vi } from 'vitest';
import type { RunningBroker } from '../../../src/app/start.ts';
import { ResourceManager } from '../../../src/connectors/kit/resources/resource-manager.ts';
import type {
  PublishResult,
  Resource,
  AdminMessage,
} from '../../../src/connectors/kit/resources/resources.ts';
import type { Client } from '../../../src/core/access/gatekeeper.ts';
import { urlOf } from '../broker/server.ts';

/** The JSON of a GET on the admin API. */
export async function getJson<T = Record<string, unknown>>(
  running: RunningBroker,
  path: string,
  clientId = 'admin',
): Promise<T> {
  const answer = await fetch(urlOf(running, 'api') + path, { headers: { 'x-client-id': clientId } });
  return (await answer.json()) as T;
}

export interface ListedResource extends Pick<Resource, 'kind' | 'id'> {
  readonly [field: string]: unknown;
}

export async function listResources(
  running: RunningBroker,
  kind: string,
  clientId?: string,
): Promise<ListedResource[]> {
  const path = `/api/v1/resources?kind=${kind}&max=1000`;
  return (await getJson<{ resources: ListedResource[] }>(running, path, clientId)).resources;
}

/** The resource interface of a running broker, as one client uses it. */
export class ResourceClient {
  readonly #manager: ResourceManager;
  readonly #actor: { readonly client: Client; readonly senderId: string };

  private constructor(manager: ResourceManager, client: Client) {
    this.#manager = manager;
    this.#actor = { client, senderId: client.clientId };
  }

  /** This takes the manager and the client that the broker gives to the list route. */
  static async of(running: RunningBroker, clientId = 'admin'): Promise<ResourceClient> {
    const list = vi.spyOn(ResourceManager.prototype, 'list');
    try {
      await getJson(running, '/api/v1/resources?max=1', clientId);
      return new ResourceClient(list.mock.contexts[0] as ResourceManager, list.mock.calls[0]?.[0] as Client);
    } finally {
      list.mockRestore();
    }
  }

  get(kind: string, id: string): Resource {
    return this.#manager.get(this.#actor.client, { kind, id });
  }

  create(kind: string, definition: unknown): Promise<Resource> {
    return this.#manager.create(this.#actor, kind, definition);
  }

  update(kind: string, id: string, changes: Record<string, unknown>): Promise<Resource> {
    return this.#manager.update(this.#actor, { kind, id }, changes);
  }

  delete(kind: string, id: string): Promise<void> {
    return this.#manager.delete(this.#actor, { kind, id });
  }

  /** Publishes the body `hello` with the tag `colour=red`, unless `message` says otherwise. */
  async publish(kind: string, id: string, message: Partial<AdminMessage> = {}): Promise<PublishResult> {
    const messages = [
      {
        body: Buffer.from('hello'),
        key: undefined,
        attributes: [{ name: 'colour', value: 'red' }],
        properties: {},
        ...message,
      },
    ];
    return this.#manager.publish({ ...this.#actor, resource: this.get(kind, id), messages });
  }
}
