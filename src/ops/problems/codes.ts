// Every problem, with how it is judged, what it says and what to do. The codes are released. See docs/adr/0106.
import type { DropReason } from '../../core/drop-reasons.ts';
import { DELIVERIES_COUNTED_MAX } from '../../core/progress-types.ts';
import type { FactsByCode, PartitionName, WatchedCode } from './findings.ts';
import { reprieveOf, warningOf } from './forecasts.ts';
import { BlockedGroups } from './judges/blocked-groups.ts';
import { BlockedPartition } from './judges/blocked-partition.ts';
import { OtherDrops, PartitionDrops, QueueDrops, SubscriberDrops } from './judges/dropped-messages.ts';
import { FailingDeliveries } from './judges/failing-deliveries.ts';
import { QueueFallingBehind, SubscriberFallingBehind, TopicFallingBehind } from './judges/falling-behind.ts';
import type { NodeJudge, PartitionJudge, QueueJudge, SubscriberJudge, TopicJudge } from './judges/judge.ts';
import { RebalancingGroups } from './judges/rebalancing-groups.ts';
import { ReconnectingClients } from './judges/reconnecting-clients.ts';
import { RedeliveryLoop } from './judges/redelivery-loop.ts';
import { FullQueue, RefusedSenders } from './judges/refused-senders.ts';
import { StalledConsumers } from './judges/stalled-consumers.ts';
import { StalledSubscriber } from './judges/stalled-subscriber.ts';
import { formatSpan, messages, withStop } from './words.ts';

export interface Remedy {
  readonly advice: string;
  /** What the console and the command line offer. Absent: the remedy is in the resource's settings, or outside the broker. */
  readonly action?: 'close-connection' | 'move-message' | 'reset-offsets';
}

/** The parts of a sentence that depend on who reads it, and when. */
export interface Wording {
  /** Such as `consumer 'billing' at 10.0.0.7:51234`. */
  readonly client: string;
  readonly lasted: string;
}

interface Watched<Facts> {
  /** Its judges: for each queue, for each partition and each topic of each reader, for each subscriber of a log, and for each node. */
  readonly ofQueue?: new () => QueueJudge<Facts>;
  readonly ofPartition?: new () => PartitionJudge<Facts>;
  readonly ofTopic?: new () => TopicJudge<Facts>;
  readonly ofSubscriber?: new () => SubscriberJudge<Facts>;
  readonly ofNode?: new () => NodeJudge<Facts>;
  sentence(facts: Facts, wording: Wording): string;
  remedy(facts: Facts): Remedy;
}

/** A job and a hang look the same, and closing the connection would abort the job. So nothing is offered. */
const CHECK_HOLDER =
  'Check whether that client is still at work. A long job needs nothing. If it hangs, restart it, and what it holds is delivered again.';
const ADD_DEAD_LETTERS = ' A dead-letter queue would keep them.';

/** Moving a message keeps it, so that needs no proof. */
function setAside({ othersAcknowledged = 0, forecast }: FactsByCode['redelivery-loop']): Remedy {
  const advice =
    othersAcknowledged > 0
      ? "Look for the message in the consumer's log. Move it to another queue, or set a delivery limit and a dead-letter queue."
      : "Check the consumer's log, because either the message or the consumer may be at fault. Moving the message to another queue keeps it, and lets the others go on.";
  return { advice: advice + reprieveOf(forecast), action: 'move-message' };
}

/** Each subscriber of a log reads all of it, so more subscribers do not help. */
const SPEED_UP_SUBSCRIBER = 'Make that client faster';

const FIXED_LIMIT = 'If the limit cannot be changed, create a larger queue and move the messages there.';

const DROP_ADVICE: Partial<Record<DropReason, string>> = {
  expired: 'Add consumers, or raise the time to live.',
  retention: 'Start or add consumers, or raise the retention.',
  'log-retention': 'Add consumers or make them faster, or raise the retention.',
  overflow: `The queue was full. If that goes on, add consumers, raise its length limit, or give it a dead-letter queue. ${FIXED_LIMIT}`,
  'queue-full': `The queue that they were meant for was full. If that goes on, add consumers to it, or raise its length limit. ${FIXED_LIMIT}`,
  'delivery-limit': "Check the consumer's log, and give the queue a dead-letter queue.",
  'dead-letter-unrouted': 'Bind a queue to its dead-letter exchange.',
  'target-missing':
    'Create the missing queue, bus or dead-letter topic, or correct the name that points to it.',
  undeliverable:
    'Correct the messages or their target, or give the subscription or rule a dead-letter queue. Tracing shows each message.',
  'delivery-failed': 'Check the target and its log. A dead-letter queue would keep such messages.',
  'slow-subscriber': 'Make that subscriber faster, or let it read from a queue, which keeps its messages.',
  'not-stored': "Check the broker's log for the store's error, and let publishers wait for confirmations.",
  damaged: "Check the disk and the broker's log, and restore the messages from a backup.",
};

const RAISE_QUOTA = "Raise the user's quota, or make its clients use less.";
const REFUSAL_ADVICE = {
  right: 'Give the user that right, or stop its client. The audit log has its address.',
  'quota-slows': RAISE_QUOTA,
  'quota-refuses': RAISE_QUOTA,
  alarm: 'Consume the longest queues, or give the broker more disk or memory.',
  'storage-quota':
    'Consume the largest of its channels, which may be another one, or raise the quota. QUOTAS_STORAGE lists its channels.',
  'queue-full': `If that goes on, add consumers or make them faster, or raise its length limit. ${FIXED_LIMIT}`,
};

const CHECK_LOGIN = "Correct that client's credentials, or stop it.";
const RECONNECT_ADVICE = {
  error:
    'Correct what that client asks for, or the resource that it asks for. Its own log has the same error.',
  silence: 'Check the network, and whether long work keeps that client from sending heartbeats.',
  takeover: 'Give each client its own client id.',
  'wrong-login': CHECK_LOGIN,
  'refused-login': CHECK_LOGIN,
};

/** The problems that each node judges by the progress between its samples. */
export const WATCHED: { readonly [Code in WatchedCode]: Watched<FactsByCode[Code]> } = {
  'consumer-stalled': {
    ofQueue: StalledConsumers,
    ofSubscriber: StalledSubscriber,
    sentence(facts, { client, lasted }) {
      const { cause, held, waiting, returned, othersAcknowledged, droppingLimit, forecast } = facts;
      const deliveries = returned === undefined ? 'deliveries' : `${returned} deliveries`;
      const what = {
        held: `${client} has held ${messages(held)} and acknowledged none in that time, with ${waiting} more waiting`,
        failing:
          othersAcknowledged === undefined
            ? `${deliveries} have come back and none was acknowledged, with ${held} in flight and ${waiting} more waiting. The most came from ${client}`
            : `${client} has returned ${deliveries} and acknowledged none, while other consumers acknowledged ${othersAcknowledged}`,
        unread: `${client} has read nothing, with ${messages(waiting)} waiting for it`,
      };
      const drop =
        droppingLimit === undefined
          ? ''
          : ` Each message is dropped at its delivery limit of ${droppingLimit}.`;
      const taken =
        facts.isTaken === true
          ? ' What it holds has been moved or discarded, but still counts against its prefetch.'
          : '';
      return `For ${lasted}, ${what[cause]}.${taken}${drop}${warningOf(forecast)}`;
    },
    remedy({ cause, isTaken, droppingLimit, forecast }) {
      const advice = {
        held:
          isTaken === true
            ? 'Check whether that client is still at work. If it hangs, restart it.'
            : CHECK_HOLDER,
        failing: `Check that consumer's log. It may fail on every message, not acknowledge, or need a longer lease.${droppingLimit === undefined ? '' : ADD_DEAD_LETTERS}`,
        unread:
          'Check whether that client is still at work. If it hangs, restart it from the last event that it has finished.',
      };
      return { advice: advice[cause] + reprieveOf(forecast) };
    },
  },
  'group-blocked': {
    ofQueue: BlockedGroups,
    sentence(facts, { client, lasted }) {
      const { cause, groupTerm, group = '', messageId, deliveries, waiting, forecast } = facts;
      const why = {
        held: `${client} holds ${nameOf(messageId)}.`,
        failing: `${nameOf(messageId)} has been delivered ${deliveries} times, last to ${client}.${othersOf(facts)}`,
        locked: `${client} keeps its lock and takes no message.`,
      };
      return `The ${groupTerm} '${group}' has been blocked for ${lasted}, with ${messages(waiting)} waiting: ${why[cause]}${warningOf(forecast)}`;
    },
    remedy(facts) {
      if (facts.cause === 'failing') return setAside(facts);
      if (facts.cause === 'held') return { advice: CHECK_HOLDER + reprieveOf(facts.forecast) };
      return {
        advice: 'Check that client. It holds no message, so closing its connection only releases the lock.',
        action: 'close-connection',
      };
    },
  },
  'partition-blocked': {
    ofPartition: BlockedPartition,
    sentence(facts, { lasted }) {
      const { member, offset, isHeld, repeats, further = 0, waiting, forecast } = facts;
      const seen =
        repeats === undefined
          ? isHeld
            ? ' and holds that record'
            : ''
          : ` and has fetched it ${repeats + 1} times`;
      const more =
        further === 0
          ? ''
          : ` Nor has it moved in ${further === 1 ? '1 more partition' : `${further} more partitions`}.`;
      return `For ${lasted}, member '${member.clientId}' at ${member.host} has not got past offset ${offset} in ${partitionOf(facts)}${seen}.${more} The lag there is ${waiting}.${warningOf(forecast)}`;
    },
    remedy({ repeats, hasOtherProgress, forecast }) {
      const check =
        repeats === undefined
          ? "Check that member's log, and whether it is still at work. If it hangs, restart it."
          : "Check that member's log for the error.";
      if (repeats === undefined || hasOtherProgress !== true) return { advice: check + reprieveOf(forecast) };
      return {
        advice: `${check} It finishes the records of other partitions. If the log names one record, save a copy of it, stop the group's members and reset the offset past it.${reprieveOf(forecast)}`,
        action: 'reset-offsets',
      };
    },
  },
  'redelivery-loop': {
    ofQueue: RedeliveryLoop,
    sentence(facts, { client, lasted }) {
      const { messageId, deliveries, droppingLimit, forecast } = facts;
      const drop =
        droppingLimit === undefined ? '' : ` It will be dropped at its delivery limit of ${droppingLimit}.`;
      const times = `${deliveries === DELIVERIES_COUNTED_MAX ? 'at least ' : ''}${deliveries} times`;
      return `For ${lasted}, ${nameOf(messageId)} has kept coming back. It has been delivered ${times}, last to ${client}.${othersOf(facts)}${drop}${warningOf(forecast)}`;
    },
    remedy: setAside,
  },
  'falling-behind': {
    ofQueue: QueueFallingBehind,
    ofTopic: TopicFallingBehind,
    ofSubscriber: SubscriberFallingBehind,
    sentence(facts, { client, lasted }) {
      const { place, consumer, address, waiting, growthPerMinute, consumedPerMinute, forecast } = facts;
      const growth = `The backlog of ${messages(waiting)} grows by ${growthPerMinute} a minute`;
      const warning = warningOf(forecast);
      if (place !== undefined) {
        const member = consumer === undefined ? '' : `, which member '${consumer}' at ${address ?? ''} reads`;
        const pace = consumedPerMinute === 0 ? 'commit nothing' : `finish ${consumedPerMinute}`;
        return `Its members have been falling behind in '${place.topic}' for ${lasted}. ${growth}, while they ${pace}. The most waits in partition ${place.partition}${member}.${warning}`;
      }
      return consumer === undefined
        ? `Its consumers have been falling behind for ${lasted}. ${growth}, while they finish ${consumedPerMinute}.${warning}`
        : `For ${lasted}, ${client} has been falling behind. ${growth}, while it reads ${consumedPerMinute}.${warning}`;
    },
    remedy({ place, consumer, forecast }) {
      const speedUp =
        consumer === undefined || place !== undefined
          ? 'Add consumers or make them faster'
          : SPEED_UP_SUBSCRIBER;
      return { advice: `${speedUp}, or slow the senders down.${reprieveOf(forecast)}` };
    },
  },
  'messages-dropped': {
    ofQueue: QueueDrops,
    ofPartition: PartitionDrops,
    ofSubscriber: SubscriberDrops,
    ofNode: OtherDrops,
    sentence({ place, reason, count, outside, consumer }, { client }) {
      if (outside !== undefined) {
        const where = outside.channel === undefined ? '' : ` at '${outside.channel}'`;
        const whose = consumer === undefined ? '' : ` for ${client}`;
        const why = outside.detail === undefined ? '.' : `: ${withStop(outside.detail)}`;
        return `The broker has just dropped ${messages(count)}${whose}${where}, for the reason '${reason}'${why}`;
      }
      if (reason !== 'log-retention')
        return `It has just dropped ${messages(count)} for the reason '${reason}'.`;
      return place === undefined
        ? `It has deleted ${messages(count)} that ${client} had not read.`
        : `Before the group had finished them, ${count} records were deleted from '${place.topic}'.`;
    },
    remedy({ reason, place, outside }) {
      if (reason === 'log-retention' && place === undefined && outside === undefined)
        return { advice: `${SPEED_UP_SUBSCRIBER}, or raise the retention.` };
      return {
        advice: DROP_ADVICE[reason] ?? 'Turn on tracing, which says what has happened to each message.',
      };
    },
  },
  'senders-refused': {
    ofQueue: FullQueue,
    ofNode: RefusedSenders,
    sentence({ cause, user, detail, channel, count }, { lasted }) {
      const sender = user === '' ? '' : `, last those of '${user}'`;
      if (count !== undefined)
        return `It was full, and has refused ${messages(count)}${sender}. Only a sender that waits for a confirmation is told.`;
      const what = {
        right: `sends to '${detail}' have been refused for lack of the right to write, last those of '${user}'`,
        'quota-slows': `the user '${user}' has been slowed by the quota of ${detail}`,
        'quota-refuses': `the user '${user}' has been refused by the quota of ${detail}`,
        alarm: `a resource alarm has refused or held all senders: ${detail}`,
        'storage-quota': `the storage quota '${detail}' has been used up and has refused or held messages${channel === undefined ? '' : `, such as those for '${channel}'`}`,
        'queue-full': `it has been full and has refused new messages${sender}`,
      };
      return `For ${lasted}, ${what[cause]}.`;
    },
    remedy: ({ cause }) => ({ advice: REFUSAL_ADVICE[cause] }),
  },
  'delivery-failing': {
    ofNode: FailingDeliveries,
    sentence({ target, error, waiting, dropsInMs, dropped = 0 }, { lasted }) {
      const soFar =
        dropped === 0 ? '' : ` So far, ${messages(dropped)} ${dropped === 1 ? 'was' : 'were'} dropped.`;
      const next =
        dropsInMs === undefined
          ? ''
          : ` Each message is dropped when its retries end${dropped > 0 ? '' : `, the first in about ${formatSpan(dropsInMs)}`}.`;
      return `For ${lasted}, every delivery to ${target} has failed, with ${messages(waiting)} waiting. The last error: ${withStop(error)}${next}${soFar}`;
    },
    remedy: ({ dropsInMs }) => ({
      advice:
        dropsInMs === undefined
          ? 'Check the target and its log. Once it works again, it gets the messages that still wait. If it is the wrong target, set up the delivery again with the right one.'
          : 'To save the messages, give the subscription, target or schedule a dead-letter queue now. Then check the target and its log, and redrive them once it works again.',
    }),
  },
  'group-rebalancing': {
    ofNode: RebalancingGroups,
    sentence: ({ consumer = '', host, reason }, { lasted }) =>
      `For ${lasted}, the member '${consumer}' at ${host} has kept making the group rebalance. The last time, ${reason}.`,
    remedy: () => ({
      advice:
        "Check that member's log. If it is slow, raise its max.poll.interval.ms or session.timeout.ms, or lower its max.poll.records. Give each process its own group.instance.id.",
    }),
  },
  'client-reconnecting': {
    ofNode: ReconnectingClients,
    sentence({ cause, listener, address, user, name, reason }, { lasted }) {
      const who = `${name === '' ? 'a client' : `the client '${name}'`}${user === '' || user === name ? '' : ` of the user '${user}'`}`;
      const what = cause.endsWith('login') ? 'failing to log in' : 'failing and reconnecting';
      return `For ${lasted}, ${who} at ${address} has kept ${what} on the listener ${listener}. The last reason: ${withStop(reason)}`;
    },
    remedy: ({ cause }) => ({ advice: RECONNECT_ADVICE[cause] }),
  },
};

export const WATCHED_CODES = Object.keys(WATCHED) as readonly WatchedCode[];

const MOVE_DEAD_LETTERS: Remedy = {
  advice: 'Look at why they failed, fix the cause, and redrive them.',
  action: 'move-message',
};

/** The problems that `ops/resources/problems.ts` judges from the resources as they are at a request. */
export const STANDING = {
  missing: { advice: 'Create it, or change the resources that refer to it.' },
  'missing-target': { advice: 'Create the target, or choose another one.' },
  'missing-source': { advice: 'Consume or move its messages, and subscribe again to a topic that exists.' },
  'no-dead-letter-queue': {
    advice: 'Bind or subscribe a queue for them before a message fails, or it will be dropped.',
  },
  unconfirmed: {
    advice:
      'Let the endpoint open the SubscribeURL of the confirmation that it was sent. If none has arrived, repair the endpoint and subscribe again, which sends a new one.',
  },
  paused: { advice: 'When the reason for the pause is gone, end it in the console or with `polymq resume`.' },
  'no-consumer': { advice: 'Start its consumers, or check why they cannot connect.' },
  'dead-letters': MOVE_DEAD_LETTERS,
  'dead-letters-growing': MOVE_DEAD_LETTERS,
  unrouted: { advice: "Subscribe or bind a queue to it, or correct the publisher's address." },
  'route-waiting': { advice: 'Remove the cause. It then goes on by itself.' },
  'group-header-missing': {
    advice:
      "Compare the queue's group header with the headers of a message, and correct the queue or its senders.",
  },
  'not-as-declared': {
    advice: 'Undo the change with `polymq apply`, or make the same change in the file.',
  },
  'needs-replacement': {
    advice:
      'Declare it as it is, or replace it with `polymq apply --prune`. That deletes its messages, which `polymq plan --prune` counts.',
  },
  'no-longer-declared': {
    advice:
      'Declare it again, or remove it. `polymq plan` says why it was kept, and what `polymq apply --prune` would delete.',
  },
  'declarations-not-applied': {
    advice:
      "Correct that node's file, or give it the newer one. To go back to an older file, use `polymq apply`.",
  },
  stray: { advice: 'Correct the name that its senders use.', action: 'move-message' },
} as const satisfies Record<string, Remedy>;

export type StandingCode = keyof typeof STANDING;

function nameOf(messageId: string | undefined): string {
  return messageId === undefined || messageId === '' ? 'a message' : `the message '${messageId}'`;
}

function partitionOf({ topic, partition }: PartitionName): string {
  return `partition ${partition} of '${topic}'`;
}

/** Begins with a space. */
function othersOf({ othersAcknowledged: count }: FactsByCode['redelivery-loop']): string {
  if (count === undefined) return '';
  return count === 0
    ? ' No other message was acknowledged meanwhile.'
    : ` Meanwhile ${messages(count)} ${count === 1 ? 'was' : 'were'} acknowledged.`;
}
