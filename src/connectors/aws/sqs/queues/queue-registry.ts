import type { Broker } from '../../../../core/broker-api.ts';
import { isInternalSubscriptionName, type ChannelName } from '../../../../core/channel-name.ts';
import { missingParameter, queueDoesNotExist } from '../../shared/errors.ts';
import { optionalText } from '../../shared/calls/input.ts';
import { queueChannel } from '../../shared/names.ts';
import { queueKeyOfUrl } from '../../shared/urls.ts';
import type { Call } from '../../shared/calls/operation.ts';
import { effectiveAttribute, numericAttribute, type QueueAttributes } from './queue-attributes.ts';
import { RecentQueues } from './strict-checks.ts';
import type { AwsContext } from '../../shared/context.ts';

export const QUEUE_KIND = 'aws.queue';
/** The most messages that one receive returns. */
export const RECEIVED_MAX = 10;

/** A queue's registry entry, keyed by its name. */
export interface QueueRecord {
  /** Unix seconds. */
  readonly createdAt: number;
  readonly modifiedAt: number;
  readonly attributes: QueueAttributes;
  readonly tags: Readonly<Record<string, string>>;
  /** The region that its creator signed for. Absent: not known, or not of interest. */
  readonly region?: string;
  /** The deduplication scope that still applies until this time, in Unix ms. Only `sqs-deduplication-scope` sets it. */
  readonly formerScope?: { readonly isPerGroup: boolean; readonly until: number };
}

/** A queue with the attributes that its operations need already parsed. */
export interface Queue {
  /** Its key: the name, after a prefix outside the default namespace. */
  readonly name: string;
  readonly record: QueueRecord;
  readonly version: number;
  readonly channel: ChannelName;
  readonly fifo: boolean;
  readonly contentBasedDedup: boolean;
  readonly dedupPerGroup: boolean;
  readonly messageBytesMax: number;
  readonly delayMs: number;
  readonly visibilityTimeoutMs: number;
  readonly receiveWaitMs: number;
}

/** The context of code that looks up queues. */
export interface QueueContext extends AwsContext {
  readonly queues: QueueRegistry;
}

/** The queues created through the SQS API, which sees no others. */
export class QueueRegistry {
  /** For the warnings about requests that come sooner than AWS allows. */
  readonly purged = new RecentQueues();
  readonly deleted = new RecentQueues();
  readonly #broker: Broker;
  /** Cache of parsed queues by name. An entry is valid while the registry holds the same record. */
  readonly #read = new Map<string, Queue>();
  readonly #purgedAt = new Map<string, number>();
  /** Where the next sweep over the names of deleted queues continues. */
  deletedNamesCursor = '';

  constructor(broker: Broker) {
    this.#broker = broker;
  }

  find(name: string): Queue | undefined {
    const entry = this.#broker.registry.get<QueueRecord>(QUEUE_KIND, name);
    if (entry === undefined) {
      this.forget(name);
      return undefined;
    }
    const known = this.#read.get(name);
    if (known !== undefined && known.record === entry.value) return known;
    const queue = readOut(name, entry.value, entry.version);
    this.#read.set(name, queue);
    return queue;
  }

  /** Drops the cached state of a deleted queue, so that a new queue of that name starts clean. */
  forget(name: string): void {
    this.#read.delete(name);
    this.#purgedAt.delete(name);
  }

  /** Ends the waits after purges and deletions. */
  forgetWaits(): void {
    this.purged.clear();
    this.deleted.clear();
    this.#purgedAt.clear();
  }

  /** Records a purge. Returns false instead if the last one was less than `cooldownMs` ago. */
  tryPurge(name: string, now: number, cooldownMs: number): boolean {
    const last = this.#purgedAt.get(name);
    if (last !== undefined && now - last < cooldownMs) return false;
    this.#purgedAt.set(name, now);
    return true;
  }
}

function readOut(name: string, record: QueueRecord, version: number): Queue {
  const { attributes } = record;
  const fifo = attributes['FifoQueue'] === 'true';
  return {
    name,
    record,
    version,
    channel: queueChannel(name),
    fifo,
    contentBasedDedup: attributes['ContentBasedDeduplication'] === 'true',
    dedupPerGroup: effectiveAttribute(attributes, 'DeduplicationScope', fifo) === 'messageGroup',
    messageBytesMax: isInternalSubscriptionName(name)
      ? Infinity
      : numericAttribute(attributes, 'MaximumMessageSize', fifo),
    delayMs: numericAttribute(attributes, 'DelaySeconds', fifo) * 1000,
    visibilityTimeoutMs: numericAttribute(attributes, 'VisibilityTimeout', fifo) * 1000,
    receiveWaitMs: numericAttribute(attributes, 'ReceiveMessageWaitTimeSeconds', fifo) * 1000,
  };
}

/** The queue a request is for: its QueueUrl, else its path. Throws MissingParameter and NonExistentQueue. */
export function queueOf(call: Call<QueueContext>): Queue {
  const url = optionalText(call.input, 'QueueUrl');
  const name = queueKeyOfUrl(call.services, url ?? call.path);
  if (name === '' && url === undefined) throw missingParameter('QueueUrl');
  const queue = call.services.queues.find(name);
  if (queue === undefined) throw queueDoesNotExist();
  return queue;
}
