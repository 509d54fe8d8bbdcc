import type { SessionDefinition } from '../config.ts';
import type { Timer } from '../../../base/clock.ts';
import { nameOf } from '../../../core/access/principal.ts';
import type { ChannelName } from '../../../core/channel-name.ts';
import type { Subscriber, Subscription } from '../publishing/subscriber.ts';
import type { Will } from '../publishing/wills.ts';
import { sessionChannel } from '../topics/names.ts';
import type { Qos } from '../wire/packets.ts';
import type { ShareClaim } from './claims.ts';
import type { Deliveries } from './deliveries.ts';
import type { Link } from './link.ts';

/** The registry entry of a session that has a queue. */
export interface SessionRecord {
  readonly clientId: string;
  /** Tells it from other sessions with this client id. */
  readonly incarnation: string;
  /** False: the entry and the queue are removed at the next start. */
  readonly isDurable: boolean;
  readonly expirySeconds: number;
  /** Only this user can resume, replace or take over the session. */
  readonly user: string | undefined;
  /** See `Client.generation`. Absent: 0. */
  readonly userGeneration?: number | undefined;
  /** Who created it through the admin API. That user's access rules apply too, until a client connects. */
  readonly createdBy: string | undefined;
  /** Unix ms. It is stored only if the session or its will has a deadline. */
  readonly disconnectedAt: number | undefined;
  /** The sequence that has the packet identifier 1. */
  readonly firstSequence: number;
  readonly subscriptions: readonly StoredSubscription[];
  /** What a file has declared of it. Its client may have changed the expiry and added subscriptions since. */
  readonly declared?: SessionDefinition | undefined;
  /** It is not written again when a message is settled, so it may name some that are gone. */
  readonly claims?: readonly (StoredSubscription & { readonly sequences: readonly number[] })[] | undefined;
}

type StoredSubscription = Omit<Subscription, 'subscriber'>;

function toStored({ subscriber: _, ...options }: Subscription): StoredSubscription {
  return options;
}

/** The two sets of packet identifiers of QoS 2: messages from the client that await a PUBREL, and messages to it that await a PUBCOMP. */
export type Exchange = 'received' | 'released';

/** The state of one client id (section 4.1). Its collections are created when they are first needed, because most connections are idle. */
export class MqttSession implements Subscriber {
  readonly clientId: string;
  readonly channel: ChannelName;
  readonly incarnation: string;
  readonly isDurable: boolean;
  expirySeconds = 0;
  user: string | undefined;
  userGeneration = 0;
  createdBy: string | undefined;
  disconnectedAt: number | undefined;
  declared: SessionDefinition | undefined;
  firstSequence = 1;
  /** A session that ends with its connection gets a queue with its first subscription that needs one. */
  hasQueue: boolean;
  isEnded = false;
  /** By filter. */
  subscriptions: Map<string, Subscription> | undefined;
  /** By shared queue. Only `Claims` changes them. */
  claims: Map<ChannelName, ShareClaim> | undefined;
  received: Set<number> | undefined;
  released: Set<number> | undefined;
  /** Set from the CONNACK until the connection ends. */
  link: Link | undefined;
  deliveries: Deliveries | undefined;
  will: Will | undefined;
  /** Waits for the will's delay or the session's expiry. */
  timer: Timer | undefined;

  constructor({
    clientId,
    incarnation,
    isDurable,
  }: Pick<SessionRecord, 'clientId' | 'incarnation' | 'isDurable'>) {
    this.clientId = clientId;
    this.channel = sessionChannel(clientId);
    this.incarnation = incarnation;
    this.isDurable = isDurable;
    this.hasQueue = isDurable;
  }

  get record(): SessionRecord {
    const {
      clientId,
      incarnation,
      isDurable,
      expirySeconds,
      user,
      createdBy,
      disconnectedAt,
      firstSequence,
    } = this;
    const claims = Array.from(this.claims?.values() ?? [], ({ subscription, sequences }) => ({
      ...toStored(subscription),
      sequences: [...sequences],
    }));
    return {
      clientId,
      incarnation,
      isDurable,
      expirySeconds,
      user,
      userGeneration: this.userGeneration || undefined,
      createdBy,
      disconnectedAt,
      firstSequence,
      subscriptions: this.listSubscriptions().map(toStored),
      declared: this.declared,
      claims: claims.length === 0 ? undefined : claims,
    };
  }

  /** A later user of the same name is another user. */
  belongsTo(name: string, generation: number): boolean {
    return this.user !== undefined && nameOf(this.user) === name && this.userGeneration === generation;
  }

  listSubscriptions(): readonly Subscription[] {
    return [...(this.subscriptions?.values() ?? [])];
  }

  /** The key of a packet identifier in the state map. */
  stateKey(exchange: Exchange, packetId: number): string {
    return `${exchange} ${this.incarnation} ${packetId}`;
  }

  queues(qos: Qos): boolean {
    return qos > 0;
  }

  /** A QoS 2 message must not expire once it has been sent [MQTT-4.3.3-7], so its expiry is checked at its first delivery. */
  expiresInQueue(qos: Qos): boolean {
    return qos < 2;
  }

  mayRead(may: (user: string | undefined) => boolean): boolean {
    return may(this.user) && may(this.createdBy);
  }
}
