import type { ChannelName } from '../../../core/channel-name.ts';
import type { Outcome } from '../../kit/delivery/outcome.ts';
import type { AwsConfig } from '../config/config.ts';
import { queueKeyOfArn } from '../shared/names.ts';
import { keyOfArn } from '../shared/namespaces.ts';
import type { Input } from '../shared/calls/input.ts';
import { functionNameOfArn } from '../functions/function-arn.ts';
import { readEventsArn } from './events/names.ts';

/** Where a payload goes and what happens if it cannot, in the fields that the targets of EventBridge and Scheduler share. */
export interface TargetDescription {
  readonly Arn: string;
  /** With a role, a queue needs no policy that allows the sender. */
  readonly RoleArn?: string | undefined;
  readonly SqsParameters?: { readonly MessageGroupId?: string | undefined } | undefined;
  readonly RetryPolicy?:
    | {
        readonly MaximumRetryAttempts?: number | undefined;
        readonly MaximumEventAgeInSeconds?: number | undefined;
      }
    | undefined;
  readonly DeadLetterConfig?: { readonly Arn?: string | undefined } | undefined;
  /** For a bus: the payload is the detail of a new event with these fields. Absent: the payload is a whole event. */
  readonly EventBridgeParameters?: { readonly DetailType: string; readonly Source: string } | undefined;
  /** For an API destination. */
  readonly HttpParameters?:
    | {
        readonly PathParameterValues?: readonly string[];
        readonly HeaderParameters?: Readonly<Record<string, string>>;
        readonly QueryStringParameters?: Readonly<Record<string, string>>;
      }
    | undefined;
}

/** The metadata that is stored with a payload until it is delivered. */
export interface Pending {
  readonly target: TargetDescription;
  /** The name of the sender in traces and in the log, such as `rule orders`. */
  readonly sender: string;
  /** The registry entry of its rule or schedule, with the owner at that time. Absent if there was none. */
  readonly behalf?: { readonly kind: string; readonly key: string; readonly owner: string } | undefined;
  /** The attributes of a dead letter besides `TARGET_ARN` and those that describe the failure. */
  readonly deadLetterAttributes: Readonly<Record<string, string>>;
  /** Further parameters of SendMessage or Publish, such as `DelaySeconds` or `MessageAttributes`. */
  readonly parameters?: Input | undefined;
  /** The X-Ray trace header. */
  readonly traceHeader?: string | undefined;
  /** See `OutgoingMessage.note`. */
  readonly note?: string | undefined;
  /** The keys of the buses that the event has passed. */
  readonly buses?: readonly string[] | undefined;
  /** In a jump of the test clock: the time of the schedule or scheduled rule that caused the payload, in Unix ms. See `late-sends.ts`. */
  readonly scheduledAt?: number | undefined;
  /** In strict mode: how often the target's function has run and failed. */
  readonly functionErrors?: number | undefined;
  /** Why the target's input could not be built. The payload is then the event, which is dead-lettered or dropped. */
  readonly failure?: Failure | undefined;
}

/** One payload for one target. */
export interface HandOver extends Pending {
  /** The queue that holds the payload while it waits. It is also the resource on which traces show the delivery. */
  readonly queue: ChannelName;
  /** The id of the event or of the schedule's execution, by which traces find the delivery. */
  readonly id: string;
  readonly payload: string;
  /** Makes the hand-over idempotent: for an hour of message time, another one with this key and the same `queue` is ignored. */
  readonly once?: string | undefined;
}

/** Why a target did not get a payload. */
export interface Failure {
  readonly kind: 'failure';
  /** The dead letter's `ERROR_CODE`. */
  readonly code: string;
  readonly reason: string;
  /** Replaces `reason` in the list of problems, which must not quote an endpoint's error page. */
  readonly error?: string | undefined;
  /** Whether a later attempt may succeed. */
  readonly isTemporary: boolean;
  /** The broker's allow-list has refused the host, so the target has not been asked. */
  readonly isBlocked?: boolean | undefined;
  /** The delay that the target has asked for. */
  readonly retryAfterMs?: number | undefined;
}

/** The result of one attempt to deliver. */
export type Attempt = Outcome | Failure;

export function permanentFailure(code: string, reason: string): Failure {
  return { kind: 'failure', code, reason, isTemporary: false };
}

/** The resource that a target's ARN names. `key` is a function's name, or the ARN itself for a service that Polymq lacks. */
export interface Destination {
  readonly kind: 'queue' | 'topic' | 'bus' | 'function' | 'api-destination' | 'other';
  readonly key: string;
}

export function destinationOf(config: AwsConfig, arn: string): Destination {
  const queue = queueKeyOfArn(config, arn);
  if (queue !== undefined) return { kind: 'queue', key: queue };
  if (/^arn:[^:]+:sns:[^:]*:[^:]*:[^:]+$/.test(arn)) return { kind: 'topic', key: keyOfArn(config, arn) };
  const name = functionNameOfArn(arn);
  if (name !== undefined) return { kind: 'function', key: name };
  const { type, key = '' } = readEventsArn(config, arn) ?? {};
  if (type === 'event-bus') return { kind: 'bus', key };
  return type === 'api-destination' ? { kind: type, key } : { kind: 'other', key: arn };
}
