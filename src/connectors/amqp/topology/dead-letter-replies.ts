import type { SessionServices } from '../channel/host.ts';
import { decodeProperties } from '../wire/properties.ts';
import type { ToRequesters } from './dead-letter-router.ts';
import { REPLY_QUEUE } from './direct-replies.ts';

type Parts = Pick<SessionServices, 'clock' | 'events' | 'replies' | 'topology'>;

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
