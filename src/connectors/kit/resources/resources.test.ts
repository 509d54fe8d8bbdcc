import * as v from 'valibot';
import { describe, expect, it } from 'vitest';
import { BROKER_ITSELF } from '../../../core/access/own-authority.ts';
import { channelName } from '../../../core/channel-name.ts';
import { BrokerError } from '../../../core/errors.ts';
import { field, KEY_FIELD } from './resource-kinds.ts';
import { ResourceManager } from './resource-manager.ts';
import type { ConnectorResources, Definition, Resource, ResourceOperations } from './resources.ts';

const KIND = 'test-feed';
const FEED = { name: 'a', topic: 't', note: 'first' };

/** A connector with one kind, which refuses to create what exists. */
function feeds({ canUpdate }: { canUpdate: boolean }): ConnectorResources {
  const stored = new Map<string, Definition>();
  const resourceOf = (id: string): Resource => ({
    kind: KIND,
    id,
    type: 'Feed',
    name: id,
    channel: channelName(id),
    role: 'queue',
    usesLog: false,
    describe: () => ({ definition: stored.get(id) ?? {}, links: [] }),
  });
  const operations: ResourceOperations = {
    schema: v.object({ name: v.string(), topic: v.string(), note: v.optional(v.string()) }),
    idOf: ({ name }) => String(name),
    create(_, definition) {
      const id = String(definition['name']);
      if (stored.has(id) || id === 'native')
        return Promise.reject(new BrokerError('already-exists', 'Taken'));
      return Promise.resolve(stored.set(id, definition));
    },
    ...(canUpdate && { update: (_, id, definition) => Promise.resolve(stored.set(id, definition)) }),
    delete: (_, { id }) => Promise.resolve(stored.delete(id)),
  };
  const fields = [
    field('name', 'text', '', KEY_FIELD),
    field('topic', 'text', '', KEY_FIELD),
    field('note', 'text', ''),
  ];
  return {
    collections: [
      {
        kind: KIND,
        description: { protocolName: 'Test', type: 'Feed', role: 'queue', linksTo: [], fields },
        list: () => [...stored.keys()].map(resourceOf),
        get: (id) => (stored.has(id) ? resourceOf(id) : undefined),
        operations,
      },
    ],
    find: () => undefined,
  };
}

describe('an update', () => {
  it('keeps every field that the description marks as a key, and refuses to change one', async () => {
    const manager = new ResourceManager([feeds({ canUpdate: true })], {
      prefixes: [],
      prefixOf: () => undefined,
    });
    const actor = { client: BROKER_ITSELF, senderId: '' };
    const feed = await manager.create(actor, KIND, FEED);
    await manager.update(actor, feed, { note: 'second' });
    expect(feed.describe().definition).toEqual({ ...FEED, note: 'second' });
    await expect(manager.update(actor, feed, { topic: 'other' })).rejects.toThrow(
      "Cannot change the topic of Feed 'a'",
    );
  });
});
