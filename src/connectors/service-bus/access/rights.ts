/** What each operation needs in the access rules. The subject is an entity's path. */
import {
  FILTERED,
  need,
  nothing,
  type Declaration,
  type Need,
  type Right as RuleRight,
} from '../../kit/access/declarations.ts';
import { channelOf } from '../entities/names.ts';
import type { Right } from './keys.ts';

export interface EntityRights extends Declaration<string> {
  /** What the client's token must allow, besides the access rules. */
  readonly claim: Right | 'Any';
}

function onEntity(right: RuleRight, path: string): Need {
  return need(right, 'queue', channelOf(path.toLowerCase()));
}

/** What a change of an entity needs, whichever API asks for it. */
export const ENTITY_CHANGE = {
  entity: (path: string) => [onEntity('manage', path)],
  // A subscription and its rules select the topic's messages.
  topic: (path: string) => [onEntity('read', path)],
  // An entity's own keys can receive its messages, and send to it.
  keys: (path: string) => [onEntity('read', path), onEntity('write', path)],
  forwarding: ({ channel, to }: { readonly channel: string; readonly to: string }) => [
    need('read', 'queue', channel),
    onEntity('write', to),
  ],
};

const SEND: EntityRights = { claim: 'Send', needs: (path) => [onEntity('write', path)], audit: 'none' };
const LISTEN: EntityRights = { claim: 'Listen', needs: (path) => [onEntity('read', path)], audit: 'none' };
const SEE: EntityRights = { claim: 'Any', needs: (path) => [onEntity('any', path)], audit: 'none' };
const CHANGE_RULES: EntityRights = { ...LISTEN, each: ENTITY_CHANGE, audit: 'effects' };

export const LINK_RIGHTS = { sender: SEND, receiver: LISTEN, management: SEE, 'put-token': SEE };

export const NODE_RIGHTS = {
  'add-rule': CHANGE_RULES,
  'remove-rule': CHANGE_RULES,
  'batch-delete-messages': { ...LISTEN, audit: 'effects' },
  'peek-message': { ...LISTEN, audit: 'read' },
  'schedule-message': SEND,
  'cancel-scheduled-message': SEND,
  'enumerate-rules': LISTEN,
  'get-message-sessions': LISTEN,
  'get-session-state': LISTEN,
  'set-session-state': LISTEN,
  'receive-by-sequence-number': LISTEN,
  'renew-lock': LISTEN,
  'renew-session-lock': LISTEN,
  'update-disposition': LISTEN,
} satisfies Readonly<Record<string, EntityRights>>;

const DESCRIBE: EntityRights = { ...SEE, claim: 'Manage' };
const LIST: EntityRights = { ...DESCRIBE, needs: FILTERED };
const CHANGE: EntityRights = {
  claim: 'Manage',
  needs: ENTITY_CHANGE.entity,
  each: ENTITY_CHANGE,
  audit: 'effects',
};

/** The entity of a rule is its subscription, and that of a list of subscriptions is their topic. */
export const ATOM_RIGHTS = {
  'GET Namespace': { ...DESCRIBE, needs: nothing('It names no entity') },
  'GET Queues': LIST,
  'GET Topics': LIST,
  'GET Subscriptions': DESCRIBE,
  'GET Rules': DESCRIBE,
  'GET Entity': DESCRIBE,
  'GET Subscription': DESCRIBE,
  'GET Rule': DESCRIBE,
  'PUT Entity': CHANGE,
  'PUT Subscription': CHANGE,
  'PUT Rule': CHANGE,
  'DELETE Entity': CHANGE,
  'DELETE Subscription': CHANGE,
  'DELETE Rule': CHANGE,
} satisfies Readonly<Record<string, EntityRights>>;
