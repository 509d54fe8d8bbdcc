import { Slice } from '../../../base/slices.ts';
import type { OutgoingLink, Sender, AttachRequest } from '../../../transport/amqp10/dialect.ts';
import { refuseSelector, selectorOf, type Selector } from '../../../transport/amqp10/jms-selector.ts';
import { AmqpError, CONDITIONS } from '../../../transport/amqp10/types/errors.ts';
import type { CallMetadata, ServerStreamCall, StreamCallEvent } from '../../../transport/grpc/handlers.ts';
import { Listeners } from '../../../transport/grpc/listeners.ts';
import type { GrpcStatus } from '../../../transport/grpc/status-codes.ts';
import { CallError } from '../errors.ts';
import type { ChannelName } from '../../../core/channel-name.ts';
import { privateGroup } from '../events/private-group.ts';
import {
  EventsStoreType,
  SubscribeType,
  type EventReceive,
  type OutgoingRequest,
  type Subscribe,
} from '../wire/messages.ts';
import type { ChannelAddress } from './address.ts';
import { encode, fromNative } from './messages.ts';
import { endReceiver, refusalOf, type Peer } from './peer.ts';
import { contentOf, requestMessage } from './requests.ts';
import { createHash } from 'node:crypto';
import { as } from '../../../transport/amqp10/types/value.ts';

const SUBSCRIBE_TYPES = {
  events: SubscribeType.events,
  'events-store': SubscribeType.eventsStore,
  commands: SubscribeType.commands,
  queries: SubscribeType.queries,
} as const;

const START = 'x-opt-kubemq-start';

/** Serves a link on which the client receives events, stored events, commands or queries. */
export async function attachSubscriber(
  peer: Peer,
  link: OutgoingLink,
  { pattern, channel }: ChannelAddress & { readonly pattern: keyof typeof SUBSCRIBE_TYPES },
): Promise<void> {
  const { service, api } = peer;
  const isStore = pattern === 'events-store';
  const selector = selectorOf(link.request);
  const isEvents = isStore || pattern === 'events';
  if (!isEvents) refuseSelector(link.request, 'on this address');
  const group = groupOf(link.request);
  const request: Subscribe = {
    subscribeType: SUBSCRIBE_TYPES[pattern],
    clientId: service.client.clientId,
    channel,
    ...(isStore
      ? startOf(link.request)
      : { eventsStoreType: EventsStoreType.undefined, eventsStoreValue: 0n }),
    group: isStore && group === '' ? await ownPosition(peer, link, channel) : group,
  };
  if (link.isEnded) return;
  const call = new SubscriberCall(peer, link, request, selector);
  api.handlers[isEvents ? 'SubscribeToEvents' : 'SubscribeToRequests']?.(call as never);
  // What is published after the answer must find the subscription, on any node.
  await service.ownBroker.live.announced();
  call.accept();
}

/** The group in which a link is alone. Its position is stored if the source never expires. */
async function ownPosition(
  { containerId, durables, others, service }: Peer,
  link: OutgoingLink,
  channel: string,
): Promise<string> {
  if (link.request.source?.expiryPolicy !== 'never') return privateGroup(service.ids.uuid());
  const name = durableName(containerId, link.request.name);
  const log = channel as ChannelName;
  service.client.require('log', 'read', log);
  const key = `${channel} ${service.client.joinGroup({ kind: 'log', channel: log, group: name, members: [] })}`;
  const inUse = (): AmqpError => new AmqpError(CONDITIONS.notAllowed, 'durable subscription in use');
  if (durables.has(key)) throw inUse();
  durables.add(key);
  link.onEnd(() => durables.delete(key));
  if ((await others?.hasDurable(key)) === true) throw inUse();
  return name;
}

/** A link as the stream of a native subscription, whose flow control is the link's credit. */
class SubscriberCall implements ServerStreamCall<Subscribe, EventReceive | OutgoingRequest> {
  readonly request: Subscribe;
  readonly metadata: CallMetadata;
  readonly #peer: Peer;
  readonly #link: OutgoingLink;
  readonly #selector: Selector | undefined;
  readonly #listeners = new Listeners<StreamCallEvent>();
  readonly #waiting: { readonly pieces: Buffer[]; readonly accepted: (() => void) | undefined }[] = [];
  readonly #slice = new Slice();
  /** The messages that wait for the selector to have time. */
  #untested = 0;
  #sender: Sender<undefined> | undefined;

  constructor(peer: Peer, link: OutgoingLink, request: Subscribe, selector: Selector | undefined) {
    this.request = request;
    this.metadata = peer.metadata;
    this.#peer = peer;
    this.#link = link;
    this.#selector = selector;
    // Deferred, because a subscription that fails ends the link while its handler is still starting.
    link.onEnd(() =>
      queueMicrotask(() => {
        this.#listeners.emit('cancelled');
        this.#listeners.emit('close');
      }),
    );
  }

  accept(): void {
    const source = { ...this.#link.request.source, filter: this.#selector?.filter };
    this.#sender = this.#link.accept<undefined>(
      { source },
      { flow: () => this.#onFlow(), disposition: (delivery, state) => delivery.settle(state) },
    );
  }

  on(event: StreamCallEvent, listener: () => void): void {
    this.#listeners.add(event, listener);
  }

  write(native: EventReceive | OutgoingRequest, accepted?: () => void): boolean {
    const message =
      'replyChannel' in native
        ? requestMessage(native)
        : fromNative(contentOf(native), (native as EventReceive).eventId);
    if (this.#selector === undefined || (this.#untested === 0 && !this.#slice.isSpent()))
      this.#take(message, accepted);
    else {
      this.#untested++;
      this.#slice
        .next()
        .then(() => {
          this.#untested--;
          if (this.#link.isEnded) return;
          this.#take(message, accepted);
          this.#onFlow();
        })
        .catch((caught: unknown) => this.#link.detach(refusalOf(this.#peer, caught)));
    }
    return this.#flush();
  }

  #take(message: ReturnType<typeof fromNative>, accepted: (() => void) | undefined): void {
    if (this.#selector?.matches(message, this.#peer.service.clock.now()) === false) accepted?.();
    else this.#waiting.push({ pieces: encode(message), accepted });
  }

  end(): void {
    this.#link.detach();
  }

  fail(answer: GrpcStatus): void {
    endReceiver(this.#peer, this.#link, new CallError(answer));
  }

  cut(answer: GrpcStatus): void {
    this.fail(answer);
  }

  /** Sends what waits, as far as credit allows. True if nothing is left. */
  #flush(): boolean {
    const sender = this.#sender;
    const { senderSettleMode } = this.#link.request;
    const { subscribeType } = this.request;
    const isRequests = subscribeType === SubscribeType.commands || subscribeType === SubscribeType.queries;
    // Where the client leaves the choice, KubeMQ settles events but not requests. Proton fails to accept a settled delivery.
    const isSettled = senderSettleMode === 'mixed' ? !isRequests : senderSettleMode === 'settled';
    while (sender !== undefined && sender.credit > 0 && !sender.isBlocked) {
      const next = this.#waiting.shift();
      if (next === undefined) break;
      sender.send(next.pieces, { context: undefined, isSettled });
      next.accepted?.();
    }
    return this.#waiting.length + this.#untested === 0;
  }

  #onFlow(): void {
    if (!this.#flush()) return;
    this.#listeners.emit('drain');
    if (this.#untested === 0) this.#sender?.finishDrain();
  }
}

// Reads from a link's attach what it subscribes to.
function groupOf({ properties }: AttachRequest): string {
  const group = as.text(properties.get('x-opt-kubemq-group')) ?? '';
  if (/^[^\p{Cc}]{0,255}$/u.test(group)) return group;
  throw new AmqpError(
    CONDITIONS.invalidField,
    'x-opt-kubemq-group must have at most 255 characters, and no control characters',
  );
}

/** The name of a durable subscription's position, which the same container and link find again. */
function durableName(containerId: string, linkName: string): string {
  const readable = (name: string): string => name.slice(0, 40).replaceAll(/[^\w-]/g, '_');
  const digest = createHash('sha256')
    .update(JSON.stringify([containerId, linkName]))
    .digest('hex');
  return `${readable(containerId)}_${readable(linkName)}_${digest.slice(0, 16)}`;
}

function startOf({ properties }: AttachRequest): Pick<Subscribe, 'eventsStoreType' | 'eventsStoreValue'> {
  const start = as.text(properties.get(START)) ?? '';
  const at = (eventsStoreType: number, value = 0): ReturnType<typeof startOf> => ({
    eventsStoreType,
    eventsStoreValue: BigInt(value),
  });
  if (start === '' || start === 'new-only') return at(EventsStoreType.startNewOnly);
  if (start === 'first') return at(EventsStoreType.startFromFirst);
  if (start === 'last') return at(EventsStoreType.startFromLast);
  const [, kind, given = ''] = /^(sequence|time|time-delta):(.*)$/.exec(start) ?? [];
  const number = /^\d{1,15}$/.test(given) ? Number(given) : undefined;
  if (kind === 'sequence' && number !== undefined)
    return at(EventsStoreType.startAtSequence, Math.max(number, 1));
  if (kind === 'time-delta' && number !== undefined)
    return number === 0 ? at(EventsStoreType.startNewOnly) : at(EventsStoreType.startAtTimeDelta, number);
  const unixMs =
    number === undefined ? (/^\d{4}-\d\d-\d\dT/i.test(given) ? Date.parse(given) : NaN) : number * 1000;
  // The native API takes a time before 1973 for seconds, and no event is that old.
  if (kind === 'time' && unixMs < 1e11) return at(EventsStoreType.startFromFirst);
  if (kind === 'time' && unixMs < 1e14) return at(EventsStoreType.startAtTime, unixMs);
  throw new AmqpError(
    CONDITIONS.invalidField,
    `${START} '${start}' is not first, last, new-only, sequence:n, time:t or time-delta:s`,
  );
}
