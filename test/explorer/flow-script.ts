/* The part of the script language in which senders, consumers and limits act at the same time. Each flow has its own resources, whose names begin with `name`. */

/** A storage quota, a queue that refuses messages when it is full, or the memory alarm. */
export type Limit = 'quota' | 'full' | 'alarm';

/** The fields are keys of the tables in `flows/ways` and `flows/queues.ts`. */
export interface Course {
  readonly way: string;
  /** The kind of queue at the way's end. */
  readonly into: string;
  /** What the sender sends to, if the way can begin at several kinds of resource. */
  readonly from?: string | undefined;
  /** All messages are sent before the move begins. */
  readonly isStaged?: boolean | undefined;
}

export interface Load {
  readonly count: number;
  readonly bytes: number;
  /** The batches take this many keys in turn. */
  readonly keys: number;
  readonly batch: number;
}

/** Messages take a way to a queue that is at a limit, and a consumer makes room little by little. */
export interface Squeeze extends Course, Load {
  readonly is: 'squeeze';
  readonly limit: Limit;
  /** The first alarm is so high that it also stops the moves that may free memory. */
  readonly isHigh?: boolean | undefined;
  /** How long the limit holds before the consumer begins. */
  readonly holdMs: number;
  /** The consumer takes this many messages at a time, and then pauses. */
  readonly take: number;
  readonly pauseMs: number;
}

/** One batch goes to so many queues that its copies need several journal entries. */
export interface FanOut extends Course {
  readonly is: 'fanOut';
  readonly width: number;
  /** The index of the queue that is under the quota. */
  readonly narrowAt: number;
  readonly count: number;
  readonly bytes: number;
  /** How long the quota stays used up while the second batch waits or is refused. */
  readonly holdMs: number;
}

/** One consumer stops reading its socket, and messages expire before a healthy consumer asks for them. */
export interface Stall {
  readonly is: 'stall';
  readonly queue: string;
  /** The protocols of the two consumers. */
  readonly stalled: string;
  readonly healthy: string;
  /** What has the time to live. */
  readonly ttlOf: 'message' | 'queue';
  /** The healthy consumer subscribes. Otherwise it asks for each message. */
  readonly isPushed?: boolean | undefined;
}

/** `cancel` ends the subscription, and then settles what has arrived. */
export type TurnEnding = 'close' | 'cut' | 'cancel';

/** Consumers of an ordered queue handle a few messages each, and leave while they hold more. */
export interface Turns extends Load {
  readonly is: 'turns';
  readonly queue: string;
  readonly via: string;
  /** One for each consumer that is connected at a time: the nodes through which it connects in turn. */
  readonly members: readonly (readonly number[])[];
  readonly prefetch: number;
  /** The number of messages that a consumer handles. */
  readonly turn: number;
  readonly ending: TurnEnding;
  /** It does not wait for the broker to read an acknowledgement, so further deliveries are on their way when it leaves. */
  readonly isHasty?: boolean | undefined;
  /** An operator pauses and resumes the queue again and again. */
  readonly isInterrupted?: boolean | undefined;
}

/** One node of a cluster leaves and returns, while the clients of the other one keep working on queues in all partitions. */
export interface PlannedMove {
  readonly is: 'plannedMove';
  /** Keys of the table in `flows/planned-move.ts`. */
  readonly consumers: readonly string[];
  readonly leaves: 'clients' | 'controller';
  readonly keys: number;
}

/** A client sends without waiting, and leaves when the broker has read its last byte. */
export interface Departure {
  readonly is: 'departure';
  /** A key of the table in `flows/departure.ts`. */
  readonly via: string;
  readonly count: number;
  /** The pause after each message, which lets it arrive by itself. */
  readonly gapMs: number;
  /** The protocol's own close, the end of the client's half of the connection, or a reset. */
  readonly ending: 'goodbye' | 'end' | 'reset';
}

/** A setting changes from one value to another while messages wait. */
export interface Change {
  readonly is: 'change';
  /** A key of the table in `flows/changes/settings.ts`, such as `sqs-queue attributes.DelaySeconds`. */
  readonly setting: string;
  /** The kind of queue that holds the backlog. */
  readonly queue: string;
  /** Null leaves the setting out. */
  readonly before: unknown;
  readonly after: unknown;
  /** What a consumer has done with the first messages when the setting changes. */
  readonly state: 'waiting' | 'held' | 'released';
}

/** A broker with a backlog in every kind of queue runs with other settings for a while, and then with its own again. */
export interface Reconfiguration {
  readonly is: 'reconfiguration';
  readonly environment: Readonly<Record<string, string>>;
  /** What ends the run with the other settings. */
  readonly signal: 'SIGTERM' | 'SIGKILL';
}

export type FlowPlan = Squeeze | FanOut | Stall | Turns | PlannedMove | Departure | Change | Reconfiguration;
export type Flow<Is extends FlowPlan['is'] = FlowPlan['is']> = Extract<FlowPlan, { is: Is }> & {
  readonly name: string;
};
