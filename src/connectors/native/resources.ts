import * as v from 'valibot';
import { isIdentified } from '../../core/access/authority.ts';
import type { Broker } from '../../core/broker-api.ts';
import { OpenGate } from '../../core/access/gatekeeper.ts';
import { isInternal, type ChannelName, channelName } from '../../core/channel-name.ts';
import { BrokerError } from '../../core/errors.ts';
import type { PrefixFinder } from '../kit/channel-prefixes.ts';
import { field, KEY_FIELD } from '../kit/resources/resource-kinds.ts';
import {
  publishEach,
  rejectGroups,
  withOperations,
  type Actor,
  type ConnectorResources,
  type Resource,
  type ResourceCollection,
  type ResourceOperations,
  type AdminMessage,
  type PublishRequest,
} from '../kit/resources/resources.ts';
import { createChannel, deleteChannel, ManagementError } from './channels/manage-channels.ts';
import { channelDefinition } from './config.ts';
import type { NativeService } from './service.ts';
import type { OutgoingMessage } from '../../core/message.ts';
import { ANONYMOUS } from '../kit/access/identity.ts';
import { attributeTags } from '../kit/portable/message.ts';
import { NO_HOST } from '../../core/access/resource.ts';

/** The queues and logs that belong to no other connector. Their channel is their name. */
export function nativeResources(broker: Broker, prefixOf: PrefixFinder): ConnectorResources {
  const collection = (noun: 'queue' | 'log'): ResourceCollection => {
    const [kind, usesLog] = [`native-${noun}`, noun === 'log'];
    const names = (prefix: string): readonly ChannelName[] =>
      usesLog ? broker.logs(prefix) : broker.queues(prefix);
    const isNative = (name: string): boolean => prefixOf(name) === undefined;
    const resourceOf = (name: ChannelName): Resource => ({
      kind,
      id: name,
      type: noun,
      name,
      channel: name,
      role: usesLog ? 'topic' : 'queue',
      usesLog,
      deliversFrom: { kind: noun, channel: name },
      describe: () => ({ definition: { name }, links: [] }),
    });
    return {
      kind,
      *list(from) {
        for (const name of names('')) if (name >= from && isNative(name)) yield resourceOf(name);
      },
      *each() {
        for (const name of broker.channelNames(noun)) yield isNative(name) ? resourceOf(name) : undefined;
      },
      get(id) {
        const name = id as ChannelName;
        if (!isNative(name) || isInternal(name) || broker.baseOf(name) !== name) return undefined;
        return (usesLog ? broker.logStats(name) : broker.queueStats(name)) && resourceOf(name);
      },
      description: {
        protocolName: 'Native (KubeMQ)',
        type: noun,
        role: usesLog ? 'topic' : 'queue',
        linksTo: [],
        hasDeliveries: true,
        fields: [field('name', 'text', 'A channel name, without white space, *, > or ;.', KEY_FIELD)],
      },
      takesDelay: !usesLog,
      publish: (request) =>
        publishEach(request.messages, async (message) => {
          rejectGroups(`Native ${noun}s`, message);
          const { client } = request;
          const outgoing = outgoingOf(request, message);
          const [outcome] = await (usesLog
            ? client.broker.append([outgoing])
            : client.broker.send([outgoing], { form: 'send' }));
          if (outcome !== undefined && 'error' in outcome) throw outcome.error;
          return outcome?.id ?? '';
        }),
    };
  };
  // The admin API treats a channel that no connector claims as a plain queue or log, which is what these are.
  return { collections: [collection('queue'), collection('log')], find: () => undefined };
}

/** Adds `create-channel` and `delete-channel`. The native API has no request that changes a channel. */
export function runningResources(
  service: Pick<NativeService, 'broker' | 'clock' | 'placement' | 'prefixOf'>,
): ConnectorResources {
  const serviceOf = (actor: Actor) => {
    const client = isIdentified(actor.client)
      ? actor.client
      : new OpenGate(service.broker).clientOf('', NO_HOST);
    return { ...service, client, broker: client.broker };
  };
  const operationsOf = (
    type: 'queues' | 'events_store',
  ): ResourceOperations<v.InferOutput<typeof channelDefinition>> => ({
    schema: v.pipe(
      channelDefinition,
      v.check(
        ({ name }) => service.prefixOf(name) === undefined,
        "has a name with another protocol's prefix",
      ),
    ),
    idOf: ({ name }) => service.broker.baseOf(name as ChannelName),
    create: (actor, { name }) => createChannel(serviceOf(actor), type, name),
    delete: (actor, { id }, ifEmpty) => deleteChannel(serviceOf(actor), type, id, ifEmpty),
  });
  return withOperations(nativeResources(service.broker, service.prefixOf), brokerErrorOf, {
    'native-queue': { operations: operationsOf('queues') },
    'native-log': { operations: operationsOf('events_store') },
  });
}

function brokerErrorOf(caught: unknown): BrokerError {
  return caught instanceof ManagementError
    ? new BrokerError('invalid-argument', caught.message)
    : BrokerError.from(caught);
}

/** The fields of a message that is sent through the admin API. A saved one gets its id, metadata and policy back. */
function outgoingOf(
  { resource: { channel, usesLog }, client, senderId }: PublishRequest,
  { body, attributes, properties: { metadata }, delayMs, saved, fields: given }: AdminMessage,
): OutgoingMessage {
  const properties = { ...saved?.properties, ...given };
  const { maxReceiveQueue } = properties;
  const [expirationMs, maxReceiveCount] = ['expirationMs', 'maxReceiveCount'].map((name) => {
    const text = properties[name];
    if (text === undefined || /^\d{1,12}$/.test(text)) return text === undefined ? undefined : Number(text);
    throw new BrokerError('invalid-argument', `The property ${name} must be a whole number.`);
  });
  if (given?.['maxReceiveQueue'] !== undefined && maxReceiveCount === undefined)
    throw new BrokerError(
      'invalid-argument',
      'A dead-letter queue (maxReceiveQueue) needs a maximum receive count (maxReceiveCount).',
    );
  // A dead letter that returns to its dead-letter queue has no limit there.
  const hasLimit = maxReceiveCount !== undefined && (saved === undefined || maxReceiveQueue !== channel);
  const policy = {
    ...(delayMs !== undefined && { delayMs }),
    ...(expirationMs !== undefined && { expirationMs }),
    ...(hasLimit && { maxReceiveCount }),
    ...(hasLimit && maxReceiveQueue !== undefined && { maxReceiveQueue: channelName(maxReceiveQueue) }),
  };
  return {
    channel,
    id: saved?.protocol === 'native' ? saved.messageId : undefined,
    // A client that has identified itself cannot send under another's name.
    clientId: (client.clientId === ANONYMOUS ? properties['clientId'] : undefined) ?? senderId,
    body,
    tags: attributeTags(attributes),
    metadata: metadata ?? properties['metadata'],
    policy: usesLog ? undefined : policy,
  };
}
