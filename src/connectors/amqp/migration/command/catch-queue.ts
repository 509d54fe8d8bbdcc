import { createHash } from 'node:crypto';
import type { Message } from 'amqplib';
import { silentLog } from '../../../../base/log.js';
import { deathsOf, readDeathField, type DeathEntry } from '../../mapping/death-headers.js';
import { readable } from '../../mapping/edited-properties.js';
import { StoredPattern } from '../../mapping/stored-pattern.js';
import { messageOf } from '../../shovels/raw-properties.js';
import { EMPTY_TABLE, stringField, type FieldTable } from '../../wire/field-table.js';
import { encodeProperties } from '../../wire/properties.js';
import type { TakenMessage } from '../steps.js';
import { encodeMessage } from './batches.js';
import type { Link } from './link.js';
import type { SourceApi, SourcePolicy, SourceQueue } from './source-api.js';

/** Of a catch queue and of its policy. */
export const CATCH_PREFIX = 'polymq-migrate-catch-';

const FOR_QUORUM_QUEUES = ['all', 'queues', 'quorum_queues'];

export function catchQueueName(queue: string): string {
  return CATCH_PREFIX + createHash('sha256').update(queue).digest('hex').slice(0, 32);
}

/**
 * A quorum queue drops a message that comes back from its last allowed delivery, as it does when the command is killed, and no policy can
 * lift the limit of an argument. So a queue without a dead-letter exchange dead-letters into a classic queue, which the next run reads first.
 */
export class CatchQueue {
  readonly name: string;
  readonly #api: SourceApi;
  readonly #link: Link;
  readonly #queue: SourceQueue;
  #exists: boolean;
  #isInstalled = false;
  #mayHavePolicy: boolean;

  /** It `exists` if an earlier run has left it. */
  constructor(api: SourceApi, link: Link, queue: SourceQueue, exists: boolean) {
    this.name = catchQueueName(queue.name);
    this.#api = api;
    this.#link = link;
    this.#queue = queue;
    this.#exists = exists;
    this.#mayHavePolicy = exists;
  }

  async count(): Promise<number> {
    if (!this.#exists) return 0;
    const counts = await this.#link.useIfFound((channel) => channel.checkQueue(this.name));
    if (counts === undefined) this.#exists = this.#isInstalled = false;
    return counts?.messageCount ?? 0;
  }

  /** Only one policy applies to a queue, so the new one repeats the keys of the queue's own. */
  async install(): Promise<void> {
    if (this.#isInstalled) return;
    const { vhost, name, arguments: given } = this.#queue;
    const { definition = {}, priority = 0 } = ownPolicy(await this.#api.policies(vhost), name) ?? {};
    if (!('x-dead-letter-exchange' in given || 'dead-letter-exchange' in definition)) {
      this.#exists = this.#mayHavePolicy = true;
      await this.#link.use((channel) =>
        channel.assertQueue(this.name, { arguments: { 'x-queue-type': 'classic' } }),
      );
      await this.#api.setPolicy(vhost, this.name, {
        pattern: `^${name.replace(/[\\^$.*+?()[\]{}|]/g, '\\$&')}$`,
        'apply-to': 'queues',
        priority: priority + 1,
        definition: { ...definition, 'dead-letter-exchange': '', 'dead-letter-routing-key': this.name },
      });
    } else await this.uninstall();
    this.#isInstalled = true;
  }

  /** Gives the queue its own policy back, so that what its consumers give up on is not caught. */
  async uninstall(): Promise<void> {
    if (this.#mayHavePolicy) await this.#api.setPolicy(this.#queue.vhost, this.name, undefined);
    this.#isInstalled = this.#mayHavePolicy = false;
  }

  /** Rejects if it still has messages. */
  async remove(): Promise<void> {
    await this.uninstall();
    if (!this.#exists) return;
    await this.#link.useIfFound((channel) => channel.deleteQueue(this.name, { ifEmpty: true }));
  }
}

function ownPolicy(policies: readonly SourcePolicy[], queue: string): SourcePolicy | undefined {
  return policies
    .filter((one) => !one.name.startsWith(CATCH_PREFIX) && FOR_QUORUM_QUEUES.includes(one['apply-to']))
    .sort((a, b) => b.priority - a.priority)
    .find(({ pattern }) => new StoredPattern(pattern, silentLog, {}).test(queue));
}

/** Whether a caught message was rejected, has expired or has overflowed, so that RabbitMQ would have dropped it anyway. */
export function isDiscarded(message: Message): boolean {
  const [death] = deathsOf(readable(messageOf(message).properties).headers ?? EMPTY_TABLE);
  return death !== undefined && readDeathField(death, 'reason') !== 'delivery_limit';
}

/** A caught message as it was in its own queue. */
export function encodeCaught(message: Message): TakenMessage {
  const taken = { ...encodeMessage(message), isLastDelivery: true };
  const { headers = EMPTY_TABLE, ...properties } = readable(messageOf(message).properties);
  const [death, ...earlier] = deathsOf(headers);
  if (death === undefined) return taken;
  const keys = death.value.get('routing-keys');
  const [key, ...copies] = keys?.tag === 'A' ? keys.value : [];
  const restored = new Map(withDeaths(headers, earlier));
  if (copies.length > 0) restored.set('CC', { tag: 'A', value: copies });
  const expiration = readDeathField(death, 'original-expiration');
  return {
    ...taken,
    exchange: readDeathField(death, 'exchange') ?? '',
    routingKey: key?.tag === 'S' ? Buffer.from(key.value).toString() : '',
    properties: encodeProperties({
      ...properties,
      headers: restored,
      ...(expiration !== undefined && { expiration }),
    }).toString('base64'),
  };
}

function withDeaths(headers: FieldTable, deaths: readonly DeathEntry[]): FieldTable {
  const [last] = deaths;
  if (last === undefined)
    return new Map([...headers].filter(([name]) => !/^x-(death$|(first|last)-death-)/.test(name)));
  const changed = new Map(headers).set('x-death', { tag: 'A', value: deaths });
  for (const key of ['exchange', 'queue', 'reason'])
    changed.set(`x-last-death-${key}`, stringField(readDeathField(last, key) ?? ''));
  return changed;
}
