import type { Broker, BrokerView } from '../broker-api.ts';
import type { ChannelName } from '../channel-name.ts';
import type { LeaderCalls } from '../own-broker.ts';
import type { Client } from './gatekeeper.ts';
import type { ResourceKind } from './resource.ts';

declare const granted: unique symbol;

/** Marks the result of an access check, so that no other object can stand in for a grant. */
export interface Granted {
  readonly [granted]: true;
}

type Grant<Calls extends keyof (Broker & LeaderCalls)> = Granted &
  BrokerView &
  Pick<Broker & LeaderCalls, Calls>;

/** May publish to a topic or an exchange, and so to the queues behind it. */
export type PublishGrant = Grant<'send' | 'admit' | 'remembers'>;
/** May read a queue or a stream, whichever channel holds it. */
export type ReadGrant = Grant<
  'receive' | 'consume' | 'settle' | 'subscribe' | 'readLog' | 'sequenceAt' | 'purge'
>;
/** May read a subscription, and so save its backlog and restore it from its topic's log. */
export type ReplayGrant = Grant<'copiesLeft' | 'browse' | 'readLog' | 'rewind' | 'send'>;
/** May manage a resource, and so update what depends on it. */
export type ManageGrant = Grant<'change' | 'rewind'>;

/** Throws AccessDenied. `client` is undefined when there are no rules, and for the broker's own calls. */
type Check<Result> = (client: Pick<Client, 'require'>, kind: ResourceKind, channel: ChannelName) => Result;

/** Checks a right to one resource, and returns the calls with which an operation reaches the channels behind it. */
export interface Grants {
  readonly toPublish: Check<PublishGrant>;
  readonly toReplay: Check<ReplayGrant>;
  readonly toManage: Check<ManageGrant>;
}
