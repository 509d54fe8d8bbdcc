import type { ChannelName } from '../channel-name.ts';
import type {
  EventSubscribeRequest,
  LiveActivity,
  LiveStats,
  LiveKind,
  LiveMessage,
  LiveReply,
  LiveSink,
  LiveSubscription,
  LiveTraffic,
  NewEvent,
  NewRequest,
  PendingReply,
  ServeRequest,
} from '../live/types.ts';
import type { GatedClient, PolicyGate } from './gatekeeper.ts';
import type { AccessDenied, Requirement } from './resource.ts';

/** Live traffic with one client's access checks. A refused call throws AccessDenied. */
export class AuthorizedLive implements LiveTraffic {
  readonly #gate: PolicyGate;
  readonly #live: LiveTraffic;
  readonly #client: GatedClient;

  constructor(gate: PolicyGate, client: GatedClient) {
    this.#gate = gate;
    this.#live = gate.broker.live;
    this.#client = client;
  }

  publish(event: NewEvent): number {
    this.#client.require('events', 'write', event.channel);
    return this.#live.publish(event);
  }

  /** The client needs read access to the pattern's literal text. It then gets only events of channels that it may read. */
  subscribe(request: EventSubscribeRequest): LiveSubscription {
    const pattern = request.pattern as ChannelName;
    this.#client.require('events', 'read', pattern);
    const sink = /[*>]/.test(pattern) ? this.#allowedOnly(request.sink) : request.sink;
    const group = this.#client.joinGroup({
      kind: 'events',
      channel: pattern,
      group: request.group,
      members: [],
    });
    const subscription = this.#live.subscribe({ ...request, group, sink });
    return this.#tracked({ kind: 'events', access: 'read', channel: pattern }, subscription, request.sink);
  }

  #allowedOnly(sink: LiveSink<LiveMessage>): LiveSink<LiveMessage> {
    const client = this.#client;
    return {
      bufferMessages: sink.bufferMessages,
      consumer: sink.consumer,
      get open() {
        return sink.open;
      },
      take(message) {
        if (client.may({ kind: 'events', access: 'read', channel: message.channel })) sink.take(message);
      },
    };
  }

  #tracked(
    requirement: Requirement,
    subscription: LiveSubscription,
    sink: Pick<LiveSink<LiveMessage>, 'end'>,
  ): LiveSubscription {
    const end = (reason: AccessDenied): void => {
      subscription.cancel();
      sink.end?.(reason);
    };
    const forget = this.#gate.track(this.#client, { requirement, end });
    return {
      resume: () => subscription.resume(),
      cancel: () => {
        forget();
        subscription.cancel();
      },
    };
  }

  request(request: NewRequest): PendingReply {
    this.#client.require(request.kind, 'write', request.channel);
    return this.#live.request(request);
  }

  /** Not checked: only a responder that received the request knows the reply address. */
  reply(replyTo: string, reply: LiveReply): void {
    this.#live.reply(replyTo, reply);
  }

  serve(request: ServeRequest): LiveSubscription {
    this.#client.require(request.kind, 'read', request.channel);
    const { kind, channel } = request;
    const group = this.#client.joinGroup({ kind, channel, group: request.group, members: [] });
    const subscription = this.#live.serve({ ...request, group });
    return this.#tracked({ kind, access: 'read', channel }, subscription, request.sink);
  }

  activity(kind: LiveKind): readonly LiveActivity[] {
    return this.#live.activity(kind).filter(({ channel }) => this.#client.sees(kind, channel));
  }

  async activityOfAll(kind: LiveKind): Promise<readonly LiveActivity[]> {
    return (await this.#live.activityOfAll(kind)).filter(({ channel }) => this.#client.sees(kind, channel));
  }

  announced(): Promise<void> | undefined {
    return this.#live.announced();
  }

  forget(kind: LiveKind, channel: ChannelName): void {
    this.#client.require(kind, 'manage', channel);
    this.#live.forget(kind, channel);
  }

  stats(): LiveStats {
    return this.#live.stats();
  }
}
