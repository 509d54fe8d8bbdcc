import { isIdentified } from '../../../core/access/authority.ts';
import { BrokerError } from '../../../core/errors.ts';
import { nameOf } from '../../../core/access/principal.ts';
import { textAttributes, type PropertyName } from '../../kit/portable/message.ts';
import {
  withOperations,
  type Actor,
  type ConnectorResources,
  type ResourceOperations,
} from '../../kit/resources/resources.ts';
import { ClearedFields } from '../../kit/resources/cleared-fields.ts';
import {
  NEVER,
  retainedDefinition,
  sessionDefinition,
  shareDefinition,
  type RetainedDefinition,
  type SessionDefinition,
  type ShareDefinition,
} from '../config.ts';
import { refuseProblem } from '../errors.ts';
import { NO_IDS, type Message, ORIGIN_PROTOCOL } from '../messages/message.ts';
import { requireUnreserved } from '../topics/reserved.ts';
import { readPortable, isTopic } from '../messages/portable.ts';
import type { Services } from '../services.ts';
import type { MqttSession } from '../sessions/session.ts';
import { requireUsableFilter } from '../topics/usable-filter.ts';
import { parseFilter, sharedFilter, textProblem } from '../topics/filters.ts';
import { sessionChannel, shareChannel, topicOfChannel, STATE_CHANNEL } from '../topics/names.ts';
import { NO_BYTES, type Qos } from '../wire/packets.ts';
import { readResources } from './collections.ts';
import { RETAINED, SESSION, SHARE, shareIdOf, TOPIC } from './kinds.ts';
import { messageOf, previewOf, publishAs, publisherOf, checkedMessage } from './publish.ts';
import { nameProblem } from './route-names.ts';
import { ownBrokerOf } from '../../../core/access/own-authority.ts';
import { requireNeeds } from '../../kit/access/declarations.ts';
import { toManage } from '../topics/declarations.ts';
import type { Copies, PortableWriter, WriterRequest } from '../../kit/portable/writer.ts';
import type { Publication } from '../publishing/publisher.ts';
import { FIELD_BYTES_MAX, isValidText } from '../wire/fields.ts';

export function runningResources(services: Services): ConnectorResources {
  const stored = readResources(ownBrokerOf(services.parts), true, services);
  const current = (id: string) =>
    stored.collections
      .find(({ kind }) => kind === RETAINED)
      ?.get(id)
      ?.describe().definition;
  return withOperations(stored, undefined, {
    [TOPIC]: {
      publish: publisherOf(services),
      preview: previewOf(services),
      routeEndpoint: {
        // A native queue or log of the same name hides the topic from other look-ups.
        find(channel) {
          const topic = topicOfChannel(channel);
          return topic === undefined
            ? undefined
            : stored.collections.find(({ kind }) => kind === TOPIC)?.get(topic);
        },
        internalSubscription: services.internalSubscriptions,
        nameProblem,
        reader: async () => readPortable,
        writer: async (request) => portableWriter(services, request),
      },
    },
    [RETAINED]: { operations: retainedOperations(services, current) },
    [SESSION]: { operations: sessionOperations(services) },
    [SHARE]: { operations: shareOperations(services) },
  });
}

export function retainedMessageOf(services: Services, definition: RetainedDefinition): Message {
  const { name, payload, payloadBase64, qos = 1, contentType, userProperties = {} } = definition;
  if ((payload === undefined) === (payloadBase64 === undefined))
    throw new BrokerError('invalid-argument', 'A retained message needs either payload or payloadBase64.');
  return messageOf(services, name, {
    body: payload === undefined ? Buffer.from(payloadBase64 ?? '', 'base64') : Buffer.from(payload),
    key: undefined,
    attributes: textAttributes(Object.entries(userProperties)),
    properties: {},
    fields: {
      qos: String(qos),
      retain: 'true',
      ...(contentType !== undefined && contentType !== '' && { contentType }),
    },
  });
}

function retainedOperations(
  services: Services,
  current: (id: string) => object | undefined,
): ResourceOperations<RetainedDefinition> {
  // These change what is stored for later subscribers, which the bridged exchange has no part in.
  const set = async (actor: Actor, definition: RetainedDefinition): Promise<unknown> =>
    publishAs(actor, services, retainedMessageOf(services, definition), 'never');
  return {
    schema: retainedDefinition,
    idOf: ({ name }) => name,
    create: set,
    update(actor, id, changes, cleared) {
      const hasPayload = (changes.payload ?? changes.payloadBase64) !== undefined;
      return set(actor, {
        ...cleared.without(current(id) ?? {}),
        ...(hasPayload && { payload: undefined, payloadBase64: undefined }),
        ...changes,
      });
    },
    delete: async (actor, { id: topic }) =>
      publishAs(
        actor,
        services,
        {
          topic,
          payload: NO_BYTES,
          qos: 1,
          retain: true,
          forwarded: NO_BYTES,
          expiresAt: 0,
        },
        'never',
      ),
  };
}

/** Without access rules, no user's name limits what a resource collects. */
export function creatorOf({ client }: Actor, { parts }: Services): string | undefined {
  return parts.context.clients.hasRules ? client.principal : undefined;
}

/** Throws unless the actor may give the session these subscriptions. */
export function checkSession(
  { subscriptions, mapping }: Services,
  { client }: Actor,
  { name, subscriptions: given = [] }: SessionDefinition,
): void {
  refuseProblem(
    'client id',
    name,
    textProblem(name, () => undefined),
  );
  requireNeeds(client, toManage, sessionChannel(name));
  for (const { filter } of given) {
    requireUsableFilter(filter);
    if (mapping?.owns(filter) === true)
      refuseProblem(
        'topic filter',
        filter,
        "belongs to KubeMQ's mapping, so only a client can subscribe to it",
      );
    if (isIdentified(client)) subscriptions.requireAccess(client, filter);
  }
}

/** Adds subscriptions, or changes their QoS. */
export async function subscribe(
  { subscriptions }: Services,
  session: MqttSession,
  given: NonNullable<SessionDefinition['subscriptions']>,
): Promise<void> {
  const wanted = given.map(({ filter, qos = 1 }) => ({
    ...(session.subscriptions?.get(filter) ?? {
      subscriber: session,
      filter,
      noLocal: false,
      retainAsPublished: false,
      subscriptionIds: NO_IDS,
    }),
    qos: qos as Qos,
  }));
  const errors = await subscriptions.add(session, wanted);
  for (const one of wanted) subscriptions.activate(session, one);
  for (const error of errors.values()) throw error;
  await subscriptions.deliver(session, wanted);
}

function sessionOperations(services: Services): ResourceOperations<SessionDefinition> {
  const { sessions, subscriptions } = services;
  const requireNoUserOnline = (name: string): void => {
    const session = sessions.get(name);
    if (session?.link === undefined || session.user === undefined) return;
    throw new BrokerError(
      'precondition',
      `Cannot clear the user of the MQTT session '${name}' while its client is connected.`,
    );
  };
  const set = async (actor: Actor, definition: SessionDefinition, cleared: ClearedFields): Promise<void> => {
    const { name, expirySeconds, user } = definition;
    const given = cleared.has('subscriptions') ? [] : definition.subscriptions;
    checkSession(services, actor, definition);
    if (cleared.has('user')) requireNoUserOnline(name);
    const session = await sessions.declare(name, {
      user: user && nameOf(user),
      dropsUser: cleared.has('user'),
      expirySeconds: cleared.has('expirySeconds') ? NEVER : expirySeconds,
      createdBy: creatorOf(actor, services),
    });
    if (given === undefined) return;
    const filters = session.listSubscriptions().map(({ filter }) => filter);
    await subscriptions.remove(
      session,
      filters.filter((filter) => !given.some((one) => one.filter === filter)),
    );
    await subscribe(services, session, given);
  };
  return {
    schema: sessionDefinition,
    idOf: ({ name }) => name,
    async create(actor, definition) {
      const channel = sessionChannel(definition.name);
      requireNeeds(actor.client, toManage, channel);
      if (services.parts.queues.exists(channel))
        throw new BrokerError('already-exists', `The MQTT session '${definition.name}' exists already.`);
      await set(actor, definition, ClearedFields.NONE);
    },
    update: (actor, _id, definition, cleared) => set(actor, definition, cleared),
    // A shared subscription that clients have made ends with its last member.
    mayAlsoDelete: (session) => session.describe().links.filter(({ kind }) => kind === SHARE),
    checkClients(_actor, { id }, action) {
      if (action === 'update') sessions.requirePersistent(id);
    },
    async delete({ client }, { id, channel }) {
      requireNeeds(client, toManage, channel);
      const session = sessions.get(id);
      if (session !== undefined) await sessions.end(session);
    },
  };
}

function shareOperations(services: Services): ResourceOperations<ShareDefinition> {
  const { shares, subscriptions } = services;
  return {
    schema: shareDefinition,
    idOf: ({ name, filter }) => shareIdOf(name, filter),
    async create(actor, { name: group, filter }) {
      if (group.includes('/')) refuseProblem('share name', group, 'cannot contain a slash');
      requireUsableFilter(sharedFilter(group, filter));
      requireNeeds(actor.client, toManage, shareChannel(group, filter));
      if (isIdentified(actor.client)) subscriptions.requireAccess(actor.client, sharedFilter(group, filter));
      await shares.open({ group, filter, isKept: true, createdBy: creatorOf(actor, services) });
    },
    async delete({ client }, { id, channel }) {
      requireNeeds(client, toManage, channel);
      const { group = '', filter } = parseFilter(`$share/${id}`);
      const share = shares.get(group, filter);
      if (share !== undefined) await shares.delete(share);
    },
  };
}

function portableWriter(services: Services, { senderId: clientId }: WriterRequest): PortableWriter {
  const { publisher, parts } = services;
  return {
    protocol: ORIGIN_PROTOCOL,
    toleratesRefusals: true,
    holds,
    takesAttribute: ({ name, value }) => isValidText(name) && isValidText(value),
    prepare(given, { resource, note }) {
      requireUnreserved(resource.id);
      const message = checkedMessage(services, resource.id, given);
      const id = parts.context.ids.uuid();
      return {
        id,
        queues: [
          ...publisher.queuingSubscribers(message.topic, message.qos),
          ...publisher.exchangeQueuesOf(message).map((channel) => ({ channel, mayDrop: true })),
        ],
        publish: () => copiesOf(services, { message, clientId, id, note, mustFollow: true }),
      };
    },
  };
}

function holds(name: PropertyName, value: string): boolean {
  if (name === 'content-type') return isValidText(value);
  if (name === 'reply-to') return isTopic(value);
  return name === 'correlation-id' && Buffer.byteLength(value) <= FIELD_BYTES_MAX;
}

/** Publishes, and returns the copies in place of storing them. Only the change of a retained message goes through the connector's writer. */
function copiesOf({ publisher, parts }: Services, publication: Omit<Publication, 'done'>): Copies {
  let copies = undefined as Copies | undefined;
  let failure: unknown;
  publisher.publish(
    { ...publication, done: (error) => (failure = error) },
    {
      write({ messages, appends = [], done }) {
        const state = messages.filter(({ channel }) => channel === STATE_CHANNEL);
        const undo = (error: unknown): never => {
          done(BrokerError.from(error), new Set());
          throw error;
        };
        copies = {
          sends: messages.slice(0, messages.length - state.length),
          appends,
          ready: state.length === 0 ? undefined : parts.writer.store(state).catch(undo),
          stored(outcomes) {
            for (const outcome of outcomes) if (!outcome.ok) parts.writer.onRefusedCopy(outcome.error);
            done(undefined, new Set());
          },
        };
      },
    },
  );
  if (copies === undefined) throw BrokerError.from(failure);
  return copies;
}
