import { within } from '../../../base/within.ts';
import type { Client } from '../../../core/access/gatekeeper.ts';
import { qualifiedName } from '../../../core/access/groups.ts';
import type { ChannelName } from '../../../core/channel-name.ts';
import { BrokerError } from '../../../core/errors.ts';
import { FlowWriter, type ServerStreamCall } from '../../../transport/grpc/service-calls.ts';
import { OWN_TEXTS, TEXTS } from '../error-texts.ts';
import { nativeStatus } from '../errors.ts';
import { eventReceive, startPosition } from '../event-mapping.ts';
import type { GroupReaders, ReaderMember, ReaderRequest } from './group-reader.ts';
import { isPrivateGroup } from './private-group.ts';
import { NATIVE_LIMITS } from '../limits.ts';
import type { NativeService } from '../service.ts';
import type { EventReceive, Subscribe } from '../wire/messages.ts';
import { onOver } from '../calls.ts';

type Call = ServerStreamCall<Subscribe, EventReceive>;

/**
 * A subscriber of an Events Store channel. The broker keeps a position for each client and channel,
 * or for each group and channel. Once a position exists, the start type is ignored. The position
 * advances when the stream has taken an event, so a slow subscriber falls behind but misses
 * nothing.
 */
export class StoreSubscriber {
  readonly #service: NativeService;
  readonly #groups: GroupReaders;
  readonly #call: Call;
  readonly #writer: FlowWriter<EventReceive>;
  #leaveReader: () => void = () => undefined;

  constructor(service: NativeService, groups: GroupReaders, call: Call) {
    this.#service = service;
    this.#groups = groups;
    this.#call = call;
    this.#writer = new FlowWriter(call);
  }

  start(): void {
    const leave = this.#service.sessions.enter(this);
    // The shared reader does not check each client's access, so it is watched here.
    const channel = this.#call.request.channel as ChannelName;
    const forget = this.#service.client.whileAllowed({ kind: 'log', access: 'read', channel }, (refusal) => {
      this.#leaveReader();
      this.#writer.fail(nativeStatus(refusal));
    });
    onOver(this.#call, () => {
      leave();
      forget();
      this.#leaveReader();
    });
    this.#join().catch((caught: unknown) => {
      this.#service.counters.requests_refused++;
      this.#writer.fail(nativeStatus(caught));
    });
  }

  drain(): void {
    this.#leaveReader();
    this.#writer.fail(nativeStatus(new BrokerError('draining', TEXTS.shutdown)));
  }

  async #join(): Promise<void> {
    const { request } = this.#call;
    const reader = readerRequest(this.#service.client, this.#call);
    if (!reader.isShared) await this.#awaitFree(reader);
    if (this.#writer.ended) return;
    this.#leaveReader = this.#groups.join(reader, this.#member(request.channel));
  }

  /**
   * A client may reconnect before the broker has noticed that its previous stream ended, so wait
   * briefly for the position.
   */
  async #awaitFree(reader: ReaderRequest): Promise<void> {
    await within(this.#service.clock, NATIVE_LIMITS.takeOverMs, this.#groups.whenFree(reader));
  }

  #member(channel: string): ReaderMember {
    const writer = this.#writer;
    return {
      ready: () => writer.ready(),
      deliver: async (events) => {
        const accepted = await writer.deliver(events.map((event) => eventReceive(event, channel)));
        if (accepted) this.#service.counters.events_delivered += events.length;
        return accepted;
      },
      fail: (caught) => writer.fail(nativeStatus(caught)),
    };
  }
}

function readerRequest(client: Client, { request, metadata }: Call): ReaderRequest {
  const { channel, clientId } = request;
  const group = isPrivateGroup(request.group)
    ? request.group
    : client.joinGroup({ kind: 'log', channel: channel as ChannelName, group: request.group, members: [] });
  // No event is skipped when a user moves from the shared group to its own, or back.
  const former = group === request.group ? qualifiedName(group, client.clientId) : request.group;
  return {
    channel: channel as ChannelName,
    // Prefixes keep a client and a group of one name apart.
    durable: group === '' ? `client:${clientId}` : `group:${group}`,
    copiedFrom: group !== '' && client.isChecked ? `group:${former}` : undefined,
    isTransient: isPrivateGroup(group),
    consumer: group === '' || isPrivateGroup(group) ? clientId : `group ${group}`,
    connection: group === '' || isPrivateGroup(group) ? metadata.connection?.() : undefined,
    start: startPosition(request),
    isShared: group !== '',
    takenText: OWN_TEXTS.alreadySubscribed(clientId, channel),
  };
}
