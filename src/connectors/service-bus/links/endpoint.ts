/** The entity behind a link or a management request, and what ends a link to it. */
import type { ChannelName } from '../../../core/channel-name.ts';
import type { ProtocolClient } from '../../kit/access/clients.ts';
import type { Link } from '../../../transport/amqp10/dialect.ts';
import { findEntity, withSlashes, requireEnabled, type Entity } from '../entities/entity.ts';
import { entityNotFound } from '../errors.ts';
import type { Peer } from '../session/peer.ts';
import { notAllowed } from '../session/refusals.ts';
import { isDiverted } from '../strict/send-via.ts';
import type { Shared } from '../shared.ts';
import type { Address } from './address.ts';
import { requireNeeds } from '../../kit/access/declarations.ts';
import type { EntityRights } from '../access/rights.ts';

/** An entity or one of its dead-letter queues, as one client uses it. */
export class Endpoint {
  readonly client: ProtocolClient;
  readonly address: Address;
  readonly channel: ChannelName;
  /** A dead-letter queue has none, even if its entity has. */
  readonly hasSessions: boolean;
  /** For the destination of a send-via link: the entity that the link is attached to. */
  via: Entity | undefined;
  #entity: Entity;

  constructor(client: ProtocolClient, address: Address, { needs }: EntityRights) {
    /** Access is checked first, so that a client without it does not learn whether the entity exists. */
    const find = (path: string, entityPath: string): Entity | undefined => {
      requireNeeds(client, needs, path);
      return findEntity(client.broker.registry, entityPath);
    };
    const { path, entityPath } = address;
    const entity =
      find(path, entityPath) ??
      (entityPath.includes('~') ? find(withSlashes(path), withSlashes(entityPath)) : undefined);
    if (entity === undefined || (entity.kind === 'topic' && address.queue !== 'channel'))
      throw entityNotFound(address.path);
    this.client = client;
    this.address = address;
    this.channel = entity[address.queue];
    this.hasSessions = entity.settings.requiresSession && address.queue === 'channel';
    this.#entity = entity;
  }

  get entity(): Entity {
    return this.#entity;
  }

  get isDeadLetterQueue(): boolean {
    return this.address.queue !== 'channel';
  }

  /** Whether its messages show the sequence numbers that they had before they were dead-lettered. */
  get keepsNumbers(): boolean {
    return this.address.queue === 'deadLetters';
  }

  /** Reads the entity again. Throws if it has been deleted, even if another has taken its name. */
  refresh(): void {
    const entity = findEntity(this.client.broker.registry, this.#entity.key);
    if (entity?.id !== this.#entity.id) throw entityNotFound(this.address.path);
    this.#entity = entity;
  }

  requireSendable(): void {
    this.requireQueueOrTopic();
    requireEnabled(this.#entity, 'Send');
  }

  requireQueueOrTopic(): void {
    const { path } = this.address;
    if (this.isDeadLetterQueue)
      throw notAllowed(`Messages cannot be sent to the dead-letter queue '${path}'.`);
    if (this.#entity.kind === 'subscription')
      throw notAllowed(`Messages cannot be sent to the subscription '${path}'. Send them to its topic.`);
  }

  requireReceivable(): void {
    const { path, queue } = this.address;
    const { kind, settings } = this.#entity;
    if (kind === 'topic')
      throw notAllowed(
        `Messages cannot be received from the topic '${path}'. Use one of its subscriptions. In JMS, name it as a durable subscription.`,
      );
    requireEnabled(this.#entity, 'Receive');
    const target = {
      channel: settings.forwardTo,
      deadLetters: settings.forwardDeadLetteredMessagesTo,
      transferDeadLetters: '',
    }[queue];
    if (target !== '')
      throw notAllowed(
        `Cannot create a message receiver on an entity with auto-forwarding enabled. '${path}' forwards to '${target}'.`,
      );
  }

  /** A transfer dead-letter queue is created when it is first used. */
  async ensureQueue({ entities }: Shared): Promise<void> {
    if (this.address.queue === 'transferDeadLetters') await entities.ensureTransferDeadLetters(this.#entity);
  }

  messageBytesMax({ config }: Shared): number {
    return (this.#entity.settings.maxMessageSizeInKilobytes || config.maxMessageKilobytes) * 1024;
  }
}

/** The client whose token allows the link. The link ends when no token does any longer. */
export function holdGrant(
  { grants }: Peer,
  link: Link,
  { path }: Address,
  { claim }: EntityRights,
): ProtocolClient {
  const { client, release } = grants.hold(path, claim, ({ condition, message }) =>
    link.detach({ condition, description: message }),
  );
  link.onEnd(release);
  return client;
}

/** Throws if the entity does not allow the link. Otherwise ends the link once it does not, or the client loses its access. */
export function bindLink(peer: Peer, link: Link, endpoint: Endpoint, right: 'Send' | 'Listen'): void {
  const check = (): void => {
    if (right === 'Listen') endpoint.requireReceivable();
    else if (isDiverted(peer.shared.strict, endpoint.via, endpoint.entity)) endpoint.requireQueueOrTopic();
    else endpoint.requireSendable();
  };
  const end = (caught: unknown): void => link.detach(peer.refusalOf(caught, endpoint.address.path));
  check();
  const { client, channel, entity } = endpoint;
  peer.transactions.noteEntityUse(link, entity);
  link.onEnd(
    client.whileAllowed({ kind: 'queue', access: right === 'Send' ? 'write' : 'read', channel }, end),
  );
  link.onEnd(
    peer.shared.entityWatch.add(entity.key, () => {
      try {
        endpoint.refresh();
        check();
      } catch (caught) {
        end(caught);
      }
    }),
  );
}
