import type { CoreHooks } from '../../../src/connectors/kit/core-hooks.ts';
import { ClearedFields } from '../../../src/connectors/kit/resources/cleared-fields.ts';
import { attributeTags } from '../../../src/connectors/kit/portable/message.ts';
import { collectionKind } from '../../../src/connectors/kit/declared/collection-kinds.ts';
import { declarationsIn, listsAt } from '../../../src/connectors/kit/declared/declared-kinds.ts';
import type { HostedProtocol } from '../../../src/connectors/kit/hosting/protocol.ts';
import {
  publishEach,
  rejectGroups,
  withOperations,
  type Actor,
  type ResourceCollection,
  type ResourceOperations,
} from '../../../src/connectors/kit/resources/resources.ts';
import type { Broker } from '../../../src/core/broker-api.ts';
import { FIRST_IN_FIRST_OUT } from '../../../src/core/ports/faults.ts';
import { PLAIN_VIEW } from '../../../src/core/ports/observer.ts';
import { boxDefinition, scrollDefinition, type LinesConfig } from './config.ts';
import { createScroll, deleteScroll, SCROLL_KIND, SCROLL_PREFIX, scrollChannel } from './scrolls.ts';
import { openSession, type Counters } from './session.ts';
import { BOX_KIND, boxChannel, createBox, deleteBox, linesResources, PREFIX, stored } from './stored.ts';

type Box = LinesConfig['boxes'][number];
type Scroll = LinesConfig['scrolls'][number];

const HOOKS: CoreHooks = {
  channels: {
    [PREFIX]: { view: { ...PLAIN_VIEW, leaseTerm: 'loan' }, guaranteesOf: () => FIRST_IN_FIRST_OUT },
    [SCROLL_PREFIX]: { view: PLAIN_VIEW, guaranteesOf: () => FIRST_IN_FIRST_OUT },
  },
  registryRules: {
    [BOX_KIND]: (name) => [{ kind: 'queue', access: 'write', channel: boxChannel(name) }],
    [SCROLL_KIND]: (name) => [{ kind: 'log', access: 'write', channel: scrollChannel(name) }],
  },
  translators: stored.translators,
  routers: {},
};

export function linesProtocol(): HostedProtocol<Counters> {
  return {
    createServer({ ownBroker }) {
      const counters = { requests_total: 0 };
      const resources = withOperations(linesResources(ownBroker.registry), undefined, {
        'lines-box': { operations: boxOperations(ownBroker), publish: publishToBox, takesDelay: true },
        'lines-scroll': { operations: scrollOperations(ownBroker), publish: publishToScroll },
      });
      return {
        hooks: HOOKS,
        loadResources: async () => resources,
        declared: () => ({
          kinds: [
            collectionKind(resources, 'lines-box', {
              conform: async (actor, id, box) =>
                boxOperations(ownBroker).update?.(actor, id, { note: '', ...box } as Box, ClearedFields.NONE),
            }),
            collectionKind(resources, 'lines-scroll', { conform: async () => undefined }),
          ],
          wanted(lists) {
            const list = listsAt<LinesConfig>(lists, 'connectors.lines');
            return [
              ...declarationsIn('connectors.lines.boxes', 'lines-box', list('boxes')),
              ...declarationsIn('connectors.lines.scrolls', 'lines-scroll', list('scrolls')),
            ];
          },
        }),
        shared: counters,
        status: () => ({ counters: { ...counters } }),
        clear: () => undefined,
        stop: () => Promise.resolve(),
      };
    },
    sessionsOf: (_listener, shared) => (context) => openSession(context, shared),
  };
}

/** For the console's send form and `polymq send`. */
const publishToBox: ResourceCollection['publish'] = ({ client, senderId, resource, messages }) =>
  publishEach(messages, async (message) => {
    rejectGroups('Lines boxes', message);
    const { body, attributes, delayMs = 0, fields } = message;
    const [outcome] = await client.broker.send(
      [
        {
          channel: resource.channel,
          clientId: senderId,
          body,
          tags: attributeTags(attributes),
          metadata: fields?.['metadata'],
          policy: { delayMs },
        },
      ],
      { form: 'send' },
    );
    if (outcome?.ok !== true) throw outcome?.error ?? new Error('The send had no outcome');
    return outcome.id;
  });

const publishToScroll: ResourceCollection['publish'] = ({ client, senderId, resource, messages }) =>
  publishEach(messages, async (message) => {
    rejectGroups('Lines scrolls', message);
    const { body, attributes } = message;
    const [result] = await client.broker.append([
      { channel: resource.channel, clientId: senderId, body, tags: attributeTags(attributes) },
    ]);
    if (result === undefined) throw new Error('The append had no result');
    return result.id;
  });

/** The configuration acts as `BROKER_ITSELF`, which has no checked broker. */
const brokerOf = ({ client }: Actor, own: Broker): Broker => client.broker ?? own;

function boxOperations(own: Broker): ResourceOperations<Box> {
  return {
    schema: boxDefinition,
    idOf: ({ name }) => name,
    create: (actor, { name, note = '' }) => createBox(brokerOf(actor, own), name, note),
    update(actor, key, { note }, cleared) {
      const value = cleared.has('note')
        ? { note: '' }
        : note === undefined
          ? own.registry.get(BOX_KIND, key)?.value
          : { note };
      return brokerOf(actor, own).change([{ do: 'put', kind: BOX_KIND, key, value }]);
    },
    delete: (actor, { id }) => deleteBox(brokerOf(actor, own), id),
  };
}

function scrollOperations(own: Broker): ResourceOperations<Scroll> {
  return {
    schema: scrollDefinition,
    idOf: ({ name }) => name,
    create: (actor, { name }) => createScroll(brokerOf(actor, own), name),
    delete: (actor, { id }) => deleteScroll(brokerOf(actor, own), id),
  };
}
