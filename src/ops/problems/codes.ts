// Every problem, with how it is judged, what it says and what to do. The codes are released. See docs/adr/0106.
import type { DropReason } from '../../core/drop-reasons.ts';
import type { FactsByCode, Forecast, PartitionName, WatchedCode } from './findings.ts';
import { BlockedGroups } from './judges/blocked-groups.ts';
import { BlockedPartition } from './judges/blocked-partition.ts';
import { OtherDrops, PartitionDrops, QueueDrops, SubscriberDrops } from './judges/dropped-messages.ts';
import { FailingDeliveries } from './judges/failing-deliveries.ts';
import {
  PartitionFallingBehind,
  QueueFallingBehind,
  SubscriberFallingBehind,
} from './judges/falling-behind.ts';
import type { NodeJudge, PartitionJudge, QueueJudge, SubscriberJudge } from './judges/judge.ts';
import { RebalancingGroups } from './judges/rebalancing-groups.ts';
import { ReconnectingClients } from './judges/reconnecting-clients.ts';
import { RedeliveryLoop } from './judges/redelivery-loop.ts';
import { FullQueue, RefusedSenders } from './judges/refused-senders.ts';
import { StalledConsumers } from './judges/stalled-consumers.ts';
import { StalledSubscriber } from './judges/stalled-subscriber.ts';
import { formatSpan, messages } from './words.ts';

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
  /** Its judges: for each queue, for each partition of each reader, for each subscriber of a log, and for each node. */
  readonly ofQueue?: new () => QueueJudge<Facts>;
  readonly ofPartition?: new () => PartitionJudge<Facts>;
  readonly ofSubscriber?: new () => SubscriberJudge<Facts>;
  readonly ofNode?: new () => NodeJudge<Facts>;
  sentence(facts: Facts, wording: Wording): string;
  remedy(facts: Facts): Remedy;
}

const CLOSE: Remedy = {
  advice: 'Check that client. If it hangs, close its connection, and what it holds goes to another consumer.',
  action: 'close-connection',
};
const SET_ASIDE: Remedy = {
  advice:
    "Look for the message in the consumer's log. Stop the consumer and move the message to another queue, or set a delivery limit and a dead-letter queue.",
  action: 'move-message',
};

const STALL_REMEDIES: Readonly<Record<FactsByCode['consumer-stalled']['cause'], Remedy>> = {
  held: CLOSE,
  failing: {
    advice:
      "Check the consumer's log. It fails on every message, does not acknowledge, or needs a longer lease.",
  },
  unread: {
    advice: 'Check that client. If it hangs, close its connection, so that it subscribes again.',
    action: 'close-connection',
  },
};

const OBSTACLE_WORDS = {
  'group-blocked': { state: 'a group is blocked', repair: 'Unblock that group' },
  'consumer-stalled': { state: 'a consumer is stalled', repair: 'Repair that consumer' },
};

/** Each subscriber of a log reads all of it, so more subscribers do not help. */
const SPEED_UP_SUBSCRIBER = 'Make that client faster';

const FIXED_LIMIT = 'If the limit cannot be changed, create a larger queue and move the messages there.';

const DROP_ADVICE: Partial<Record<DropReason, string>> = {
  expired: 'Add consumers, or raise the time to live.',
  retention: 'Start or add consumers, or raise the retention.',
  'log-retention': 'Add consumers or make them faster, or raise the retention.',
  overflow: `The queue is full. Add consumers, raise its length limit, or give it a dead-letter queue. ${FIXED_LIMIT}`,
  'queue-full': `The queue is full, and refuses new messages. A sender that waits for a confirmation is told. Add consumers, or raise its length limit. ${FIXED_LIMIT}`,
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
  alarm: 'Drain or purge the longest queues, or give the broker more disk or memory.',
  'storage-quota':
    'Consume or purge the largest of its channels, which may be another one, or raise the quota. QUOTAS_STORAGE lists its channels.',
  'queue-full': `Add consumers or make them faster, purge the queue, or raise its length limit. ${FIXED_LIMIT}`,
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
    sentence({ cause, held, waiting }, { client, lasted }) {
      const what = {
        held: `${client} has held ${messages(held)} and settled none, with ${waiting} more waiting`,
        failing: `messages have come back and none was acknowledged, with ${held} in flight and ${waiting} more waiting. One is with ${client}`,
        unread: `${client} has read nothing, with ${messages(waiting)} waiting for it`,
      };
      return `For ${lasted}, ${what[cause]}.`;
    },
    remedy: ({ cause }) => STALL_REMEDIES[cause],
  },
  'group-blocked': {
    ofQueue: BlockedGroups,
    sentence({ cause, groupTerm, group = '', messageId, deliveries, waiting }, { client, lasted }) {
      const why = {
        held: `${client} holds ${nameOf(messageId)}`,
        failing: `${nameOf(messageId)} has been delivered ${deliveries} times, now to ${client}`,
        locked: `${client} keeps its lock and takes no message`,
      };
      return `The ${groupTerm} '${group}' has been blocked for ${lasted}, with ${messages(waiting)} waiting: ${why[cause]}.`;
    },
    remedy: ({ cause }) => (cause === 'failing' ? SET_ASIDE : CLOSE),
  },
  'partition-blocked': {
    ofPartition: BlockedPartition,
    sentence(facts, { lasted }) {
      const { member, offset, isHeld, waiting } = facts;
      const who = `member '${member.clientId}' at ${member.host} ${isHeld ? 'holds' : 'has not finished'} that record`;
      return `For ${lasted}, ${partitionOf(facts)} has been blocked at offset ${offset}, with a lag of ${waiting}: ${who}.`;
    },
    // A member of a consumer group keeps its partitions when its connections close.
    remedy: ({ isHeld }) => ({
      advice: `Check that member. If it hangs, ${isHeld ? 'close its connections, which releases its records' : 'restart it'}. If it fails on the record, stop the group's members and reset the offset past it.`,
      action: 'reset-offsets',
    }),
  },
  'redelivery-loop': {
    ofQueue: RedeliveryLoop,
    sentence: ({ messageId, deliveries }, { client }) =>
      `No delivery limit will stop ${nameOf(messageId)}, which keeps coming back. It has been delivered ${deliveries} times, last to ${client}.`,
    remedy: () => SET_ASIDE,
  },
  'falling-behind': {
    ofQueue: QueueFallingBehind,
    ofPartition: PartitionFallingBehind,
    ofSubscriber: SubscriberFallingBehind,
    sentence(facts, { client, lasted }) {
      const { place, consumer, waiting, growthPerMinute, consumedPerMinute, forecast, cause } = facts;
      const growth = `The backlog of ${messages(waiting)} grows by ${growthPerMinute} a minute`;
      const warning = forecast === undefined ? '' : ` ${warningOf(forecast)}`;
      if (cause !== undefined) return `${growth}, while ${OBSTACLE_WORDS[cause].state}.${warning}`;
      const where = place === undefined ? '' : ` in ${partitionOf(place)}`;
      const [who, finish] =
        consumer === undefined
          ? [`Its consumers have been falling behind${where} for ${lasted}`, 'they finish']
          : [`For ${lasted}, ${client} has been falling behind`, 'it reads'];
      return `${who}. ${growth}, while ${finish} ${consumedPerMinute}.${warning}`;
    },
    remedy({ cause, consumer, forecast }) {
      if (cause !== undefined && forecast !== undefined)
        return {
          advice: `${OBSTACLE_WORDS[cause].repair} first. To gain time, raise the ${forecast.limit}.`,
        };
      const speedUp = consumer === undefined ? 'Add consumers or make them faster' : SPEED_UP_SUBSCRIBER;
      return { advice: `${speedUp}, or slow the senders down.` };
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
        : `Before the group had finished them, ${count} records were deleted from ${partitionOf(place)}.`;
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
    sentence({ cause, user, detail, channel }, { lasted }) {
      const what = {
        right: `sends to '${detail}' have been refused for lack of the right to write, last those of '${user}'`,
        'quota-slows': `the user '${user}' has been slowed by the quota of ${detail}`,
        'quota-refuses': `the user '${user}' has been refused by the quota of ${detail}`,
        alarm: `a resource alarm has refused or held all senders: ${detail}`,
        'storage-quota': `the storage quota '${detail}' has been used up and has refused messages${channel === undefined ? '' : `, such as those for '${channel}'`}`,
        'queue-full': `it has been full and has refused new messages${user === '' ? '' : `, last those of '${user}'`}`,
      };
      return `For ${lasted}, ${what[cause]}.`;
    },
    remedy: ({ cause }) => ({ advice: REFUSAL_ADVICE[cause] }),
  },
  'delivery-failing': {
    ofNode: FailingDeliveries,
    sentence: ({ target, error, waiting }, { lasted }) =>
      `For ${lasted}, every delivery to ${target} has failed, with ${messages(waiting)} waiting. The last error: ${withStop(error)}`,
    remedy: () => ({
      advice:
        'Check the target and its log. Once it works again, it gets the messages that still wait. If it is the wrong target, set up the delivery again with the right one.',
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
  'no-consumer': { advice: 'Start its consumers, or delete it if it is no longer used.' },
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

function withStop(text: string): string {
  return text.endsWith('.') ? text : `${text}.`;
}

function partitionOf({ topic, partition }: PartitionName): string {
  return `partition ${partition} of '${topic}'`;
}

function warningOf({ limit, effect, inMs }: Forecast): string {
  return inMs === 0
    ? `The ${limit} is reached, and will ${effect} messages.`
    : `At this pace, the ${limit} will begin to ${effect} messages in about ${formatSpan(inMs)}.`;
}
