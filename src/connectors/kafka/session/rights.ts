import type { Authority } from '../../../core/access/authority.ts';
import { AccessDenied, ANY_ACCESS } from '../../../core/access/resource.ts';
import type { Client } from '../../../core/access/gatekeeper.ts';
import type { ChannelName } from '../../../core/channel-name.ts';
import { channelOf, encodeId, PREFIX } from '../topics/names.ts';
import { findTopic, findTopicById, requireNotInternal, unknownTopic, type Topic } from '../topics/topics.ts';
import { ErrorCode, KafkaError } from '../wire/errors.ts';
import { requireNeeds, type Declaration, type Needs } from '../../kit/access/declarations.ts';

/** No topic has this name, so in practice only a rule for all of `kafka.` covers it. */
export const CLUSTER_CHANNEL = `${PREFIX}~cluster` as ChannelName;

type Item = 'topic' | 'newTopic' | 'records' | 'deadLetterTopic' | 'group' | 'transaction' | 'cluster';

/** A response has no place for a refusal or a success of the whole request. */
export interface RequestRights extends Declaration<never, never> {
  readonly each: { readonly [Name in Item]?: Needs<string> };
  readonly audit: 'effects' | 'none';
}

interface Caller<Who = Client> {
  readonly client: Who;
  readonly rights: RequestRights;
}

/** Throws AccessDenied unless the client has what its request declares for this item. */
export function requireRight({ client, rights }: Caller<Authority>, item: Item, name: string): void {
  const needs = rights.each[item];
  if (needs === undefined) throw new Error(`KAFKA_RIGHTS declares no right to the request's ${item}`);
  requireNeeds(client, needs, name);
}

/** For a handler that words the refusal itself. */
export function isRefused(caller: Caller, item: Item, name = ''): boolean {
  try {
    requireRight(caller, item, name);
    return false;
  } catch (caught) {
    if (caught instanceof AccessDenied) return true;
    throw caught;
  }
}

/** The right is checked first, so that a client without it cannot find out which topics exist. */
export function requireTopic(caller: Caller, name: string, { isWritten = false } = {}): Topic {
  requireRight(caller, 'topic', name);
  const topic = findTopic(caller.client.broker.registry, name);
  if (topic !== undefined) return topic;
  if (isWritten) requireNotInternal(name);
  throw unknownTopic(name);
}

export function requireTopicById(caller: Caller, id: string): Topic {
  const { client } = caller;
  const topic = findTopicById(client.broker.registry, id);
  if (topic === undefined) throw new KafkaError(ErrorCode.UNKNOWN_TOPIC_ID, `No topic has the id ${id}.`);
  const channel = channelOf(topic.name);
  // The refusal must not reveal the name.
  if (!client.sees('log', channel)) {
    client.noteRefusal({ kind: 'log', access: 'read', channel }, ANY_ACCESS);
    throw new AccessDenied(client.clientId, {
      kind: 'log',
      access: 'read',
      channel: (PREFIX + id) as ChannelName,
    });
  }
  requireRight(caller, 'topic', topic.name);
  return topic;
}

/** A consumer group's name in access rules. No topic has such a name. */
export function groupChannelOf(groupId: string): ChannelName {
  return `${PREFIX}~group.${encodeId(groupId)}` as ChannelName;
}

/** A transactional id's name in access rules. */
export function transactionChannelOf(transactionalId: string): ChannelName {
  return `${PREFIX}~transaction.${encodeId(transactionalId)}` as ChannelName;
}

/** The name in access rules of a schema registry's subject that belongs to no topic. */
export function subjectChannelOf(subject: string): ChannelName {
  return `${PREFIX}~subject.${encodeId(subject)}` as ChannelName;
}
