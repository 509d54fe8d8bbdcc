import type { ResourceKind } from '../../core/access/resource.ts';
import type { ChannelName } from '../../core/channel-name.ts';
import { BrokerError } from '../../core/errors.ts';
import { plainContentOf } from '../../core/ports/observer.ts';
import { bodyInBeginning, fieldInBeginning } from '../../transport/grpc/message-beginning.ts';
import type { KnownNames } from '../kit/refusals/nearest-name.ts';
import type { RefusedSend } from '../kit/refusals/refused-sends.ts';
import type { NativeService } from './service.ts';
import type { Event, QueueMessage, Request } from './wire/messages.ts';
import { RequestType } from './live-mapping.ts';

type Sent = QueueMessage | Event | Request;

/** Reports a message that was refused with an error, or with the text of a broken rule. */
export function reportRefused(service: NativeService, message: Sent, problem: unknown): void {
  if (!service.events.isObserved) return;
  const error = typeof problem === 'string' ? new BrokerError('invalid-argument', problem) : problem;
  service.client.reportRefused(error, () => {
    const [resourceKind, messageId] = kindAndIdOf(message);
    return {
      resource: message.channel,
      resourceKind,
      messageId,
      sender: message.clientId,
      messages: [() => plainContentOf(message)],
      known: () => knownNames(service, resourceKind, message.channel),
    };
  });
}

/** Runs a send of one message, and reports the message if the send throws. */
export function reporting<T>(service: NativeService, message: Sent, send: () => T): T {
  try {
    return send();
  } catch (caught) {
    reportRefused(service, message, caught);
    throw caught;
  }
}

function kindAndIdOf(message: Sent): readonly [ResourceKind, string] {
  if ('eventId' in message) return [message.store ? 'log' : 'events', message.eventId];
  if ('requestType' in message)
    return [message.requestType === RequestType.query ? 'queries' : 'commands', message.requestId];
  return ['queue', message.messageId];
}

function knownNames({ ownBroker, prefixOf }: NativeService, kind: ResourceKind, typed: string): KnownNames {
  const keys = kind === 'queue' || kind === 'log' ? ownBroker.channelNames(kind) : [];
  const isAlike = (key: string): boolean => prefixOf(key) === prefixOf(typed);
  return { typed, keys, channelOf: (key) => (isAlike(key) ? (key as ChannelName) : undefined) };
}

/** Where a request has its message, and the field numbers in that message. The id is always field 1. */
interface Layout {
  readonly kind: ResourceKind;
  /** The field of a batch that holds its messages. */
  readonly within?: number;
  readonly clientId: number;
  readonly channel: number;
  readonly body: number;
}

const QUEUE_MESSAGE: Layout = { kind: 'queue', clientId: 2, channel: 3, body: 5 };
/** Whether an event is to be stored is written behind its body, so a cut one counts as live. */
const EVENT: Layout = { ...QUEUE_MESSAGE, kind: 'events' };
const LAYOUTS: ReadonlyMap<string, Layout> = new Map([
  ['SendQueueMessage', QUEUE_MESSAGE],
  ['SendQueueMessagesBatch', { ...QUEUE_MESSAGE, within: 2 }],
  ['QueuesUpstream', { ...QUEUE_MESSAGE, within: 2 }],
  ['SendEvent', EVENT],
  ['SendEventsStream', EVENT],
  ['SendRequest', { kind: 'commands', clientId: 3, channel: 4, body: 6 }],
]);

/** A send of which only the beginning of the binary request was read, or nothing. Undefined if the operation sends no message. */
export function cutSend(operation: string, beginning: Uint8Array = Buffer.alloc(0)): RefusedSend | undefined {
  const layout = LAYOUTS.get(operation);
  if (layout === undefined) return undefined;
  const message = layout.within === undefined ? beginning : fieldInBeginning(beginning, layout.within);
  const messages = bodyInBeginning(message, layout.body);
  return {
    resource: fieldInBeginning(message, layout.channel).toString(),
    resourceKind: layout.kind,
    messageId: fieldInBeginning(message, 1).toString(),
    sender: fieldInBeginning(message, layout.clientId).toString(),
    messages,
  };
}
