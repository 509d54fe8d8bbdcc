import { createHash } from 'node:crypto';
import type { IdSource } from '../../../base/ids.ts';
import { runAtOnce } from '../../../base/slices.ts';
import type { ChannelName } from '../../../core/channel-name.ts';
import type { OutgoingMessage } from '../../../core/message.ts';
import type { SendOutcome } from '../../../core/queue-types.ts';
import type { Unbuilt } from '../fan-out/fan-out.ts';
import { BUILT_PART, partsOf, type PlannedCopy } from '../fan-out/parts.ts';
import type { PublishRequest, Resource } from '../resources/resources.ts';
import {
  attributeTags,
  NO_BODY,
  type Attribute,
  type PortableMessage,
  type PropertyName,
} from './message.ts';

export type WriterRequest = Omit<PublishRequest, 'messages'>;

/**
 * Turns portable messages into what a client's publish to one resource would store. The caller stores that, so it can add the
 * acknowledgements of the messages' source to the same journal entry. A writer serves one batch.
 */
export interface PortableWriter {
  /** The protocol whose own form it reads. It gets no other. */
  readonly protocol?: string;
  /** The most attributes with which a message reaches all receivers. Absent: there is no limit. */
  readonly attributesMax?: number;
  /** The target refuses a message without a key. */
  readonly needsKey?: boolean;
  /** A queue behind the target may refuse its copy, as a deleted one does, without failing the publish. `Copies.stored` then deals with that. */
  readonly toleratesRefusals?: boolean;
  /** Whether a field of the target shows this key unchanged. Absent: it has no such field. */
  holdsKey?(key: string): boolean;
  /** Whether a field of the target, or the own form, takes this property. `prepare` gets no others. */
  holds?(name: PropertyName, value: string, message: PortableMessage): boolean;
  /** Absent: it takes any. */
  takesAttribute?(attribute: Attribute): boolean;
  takesBody?(body: Uint8Array): boolean;
  /** Checks a message, without any effect. Throws `invalid-argument` if the target can never take it. */
  prepare(message: PortableMessage, sending: Sending): Prepared | Promise<Prepared>;
}

/** What a target has fields and room for. */
export type TargetRules = Omit<PortableWriter, 'prepare'>;

export interface Sending {
  /** The writer's resource. If that `isImplicit`, it may be another of its kind. */
  readonly resource: Resource;
  /** For each copy. */
  readonly note: string;
  /** Unique to the message, and the same in every attempt. */
  readonly moveId: () => string;
  /** The message leaves a queue, so what a writer stores by itself may pass a resource alarm. */
  readonly isMove?: boolean;
}

/** A queue that gets a copy of a message. */
export interface ReachedQueue {
  readonly channel: ChannelName;
  /** The size of the copy's body, if that is not the message's. */
  readonly bytes?: number;
  /** The copy first passes through this queue, whose messages may need the same room. */
  readonly via?: ChannelName;
  /** If the queue drops its oldest messages, its user wants only the latest ones, and it must not hold back the other queues. */
  readonly mayDrop?: boolean;
}

export interface Prepared {
  /** The message's id at the target, for traces. */
  readonly id: string;
  /** The size of the bodies that it holds, if the writer may have expanded the message. */
  readonly bodyBytes?: number | undefined;
  /** The queues behind the target that must have room for it. Those without a length limit may be left out. */
  readonly queues?: readonly ReachedQueue[];
  /** Publishes the message, apart from storing it. It is called in the order of the messages, and again only if it has thrown. */
  publish(): Copies;
}

/** What one publish stores. */
export interface Copies {
  readonly sends?: readonly OutgoingMessage[];
  /** In place of `sends`, for copies that are too large to build at once. See `sendsOf`. */
  readonly unbuilt?: Unbuilt<PlannedCopy>;
  readonly appends?: readonly OutgoingMessage[];
  /** Work of the writer that must succeed first. It is done again after a crash, so it must be idempotent. */
  readonly ready?: Promise<unknown> | undefined;
  /** Called when the copies are durable, with the outcomes of `sends`. */
  readonly stored?: (outcomes: readonly SendOutcome[]) => Promise<void> | void;
}

/** Builds the copies now, unless they are more than one part of a fan-out. */
export function sendsOf<Copy extends PlannedCopy>({
  copies,
  build,
}: Unbuilt<Copy>): Pick<Copies, 'sends' | 'unbuilt'> {
  if (partsOf(copies, BUILT_PART).length === 1) return { sends: runAtOnce(build(copies)) };
  return { unbuilt: { copies, build: (part) => build(part as readonly Copy[]) } };
}

/** A key as a message group. One that the protocol does not allow is replaced by its hash, which keeps its order. */
export function groupOfKey(key: string | undefined, isAllowed: (key: string) => boolean): string | undefined {
  return key === undefined || isAllowed(key) ? key : hashKey(key);
}

export function hashKey(key: string): string {
  return createHash('sha256').update(key).digest('hex');
}

/** Writes to a native queue or log, or to a kind that has no form of its own. */
export function plainWriter({ resource, senderId: clientId }: WriterRequest, ids: IdSource): PortableWriter {
  const { channel, usesLog } = resource;
  return {
    holds: (name) => name === 'metadata' || name === 'id',
    prepare({ body, attributes, properties: { id = ids.uuid(), metadata } }, { note }) {
      const tags = attributeTags(attributes);
      const copies = [{ channel, id, clientId, note, body: body ?? NO_BODY, tags, metadata }];
      return { id, publish: () => (usesLog ? { appends: copies } : { sends: copies }) };
    },
  };
}
