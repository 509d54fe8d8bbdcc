import type { JsonObject } from '@bufbuild/protobuf';
import { afterAll, describe, expect, it } from 'vitest';
import { useRuledServer, type Right } from './policy-cases.ts';
import * as calls from './pubsub-calls.ts';
import {
  PubsubWorld,
  schema,
  schemaName,
  snapshot,
  snapshotName,
  subscription,
  subscriptionName,
  topic,
  topicName,
} from './pubsub-world.ts';

const server = useRuledServer();
afterAll(() => calls.closeChannel());
const world = new PubsubWorld(server);
const rest = (name: string, request: JsonObject) => world.rest(name, request);
describe('TestIamPermissions', () => {
  const permissions = (collection: string, verbs: string): string[] =>
    verbs
      .split(' ')
      .filter((verb) => verb !== '')
      .map((verb) => `pubsub.${collection}.${verb}`);
  const SIGHT = 'get getIamPolicy list';
  const WRITE = `create delete setIamPolicy update`;
  interface Resource {
    readonly collection: string;
    readonly resource: string;
    readonly of: (access: Right['access']) => Right;
    /** Verbs that any right will do for, that reading needs and that writing does. */
    readonly verbs: readonly [seen: string, read: string, write: string];
  }
  const RESOURCES: readonly Resource[] = [
    {
      collection: 'topics',
      resource: topicName('u'),
      of: (access) => topic('u', access),
      verbs: [SIGHT, 'attachSubscription', `${WRITE} publish detachSubscription updateTag`],
    },
    {
      collection: 'subscriptions',
      resource: subscriptionName('s'),
      of: (access) => subscription('s', access),
      verbs: [SIGHT, 'consume', WRITE],
    },
    {
      collection: 'snapshots',
      resource: snapshotName('n'),
      of: (access) => snapshot('n', access),
      verbs: [SIGHT, 'seek', WRITE],
    },
    {
      collection: 'schemas',
      resource: schemaName('c'),
      of: (access) => schema('c', access),
      verbs: [`${SIGHT} attach listRevisions validate`, '', `${WRITE} commit rollback`],
    },
  ];

  it.each(RESOURCES)(
    '$collection: what the rules allow, and nothing else',
    async ({ collection, resource, of, verbs }) => {
      const [seen = [], read = [], write = []] = verbs.map((some) => permissions(collection, some));
      const known = [...seen, ...read, ...write];
      const asked = [...known, `pubsub.${collection}.fly`, 'pubsub.topics', 'storage.buckets.get'];
      server().allowAll();
      await world.topic('u');
      await world.subscription('s', 't');
      await world.snapshot('n');
      await world.schema('c');
      const granted = async (by: typeof rest): Promise<unknown> =>
        (await by('TestIamPermissions', { resource, permissions: asked }))['permissions'] ?? [];
      const overGrpc = (name: string, request: JsonObject) => calls.answered(server().running, name, request);
      for (const by of [rest, overGrpc]) {
        server().allow([of('Read')]);
        expect(await granted(by)).toEqual([...seen, ...read]);
        server().allow([of('Write')]);
        expect(await granted(by)).toEqual([...seen, ...write]);
        server().allowAll();
        expect(await granted(by)).toEqual(known);
        server().allow([]);
        expect(await granted(by)).toEqual([]);
      }
    },
  );

  it('does not tell what is there from what is not', async () => {
    server().allowAll();
    await world.topic('u');
    server().allow([]);
    const asked = (id: string) =>
      rest('TestIamPermissions', { resource: topicName(id), permissions: ['pubsub.topics.get'] });
    expect(await asked('u')).toEqual(await asked('nothing'));
  });
});
