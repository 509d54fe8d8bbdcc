import type { Clock } from '../../../base/clock.ts';
import type { MessageEvents } from '../../../core/ports/observer.ts';
import { decodeProperties } from '../wire/properties.ts';
import type { ToRequesters } from './dead-letter-router.ts';
import { REPLY_QUEUE, type DirectReplies } from './direct-replies.ts';
import type { Topology } from './topology.ts';

interface Parts {
  readonly clock: Clock;
  readonly events: Pick<MessageEvents, 'drop'>;
  readonly replies: DirectReplies;
  readonly topology: Topology;
}

/** Delivers dead letters to direct reply-to consumers. Like any direct reply, one is dropped if its requester does not read. */
export function deadLetterReplies({ clock, events, replies, topology }: Parts): ToRequesters {
  return (vhost, keys) => {
    const requesters = [...new Set(keys)].flatMap((key) => replies.find(vhost, key) ?? []);
    if (requesters.length === 0) return undefined;
    return (content) => {
      for (const requester of requesters) {
        if (requester.deliver(content)) continue;
        events.drop('slow-subscriber', () => ({
          at: clock.now(),
          resource: topology.mapping.ruleChannel(vhost.name, REPLY_QUEUE),
          messageId: decodeProperties(content.properties).messageId ?? '',
          reason: 'the requester of this direct reply does not read',
        }));
      }
    };
  };
}
