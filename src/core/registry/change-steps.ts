import { channelNameProblem, type ChannelName } from '../channel-name.ts';
import type { CoreContext } from '../core-context.ts';
import { BrokerError, TooLarge } from '../errors.ts';
import type { EventLog } from '../log/event-log.ts';
import type { LogService } from '../log/log-service.ts';
import { DEFAULT_LOG_SETTINGS, INHERITED_LOG_SETTINGS, type LogSettings } from '../log-types.ts';
import { EntryWriter } from '../records/entry-writer.ts';
import { ChannelKind, RecordType, writeOpenChannel } from '../records/records.ts';
import type { GroupedQueue } from '../queue/state/grouped-queue.ts';
import type { QueueService } from '../queue/queue-service.ts';
import { DEFAULT_QUEUE_SETTINGS, type QueueSettings } from '../queue-types.ts';
import { notIdle, versionConflict } from './conflicts.ts';
import type { RegistryStore } from './registry-store.ts';
import type { Change, Deletion } from './types.ts';
import { hasOnlyLeases, isEmpty, waitingIn } from '../queue/state/bounds.ts';

/** Largest registry value, as JSON. */
export const REGISTRY_VALUE_BYTES_MAX = 1024 * 1024;

/** A checked change: how to write its record, apply it once durable, and undo it if the write fails. */
export interface Step {
  readonly write?: (w: EntryWriter) => void;
  readonly apply?: () => void;
  readonly lose?: () => void;
  readonly version: number;
  readonly notify?: { readonly kind: string; readonly key: string };
}

/** The services that changes apply to. */
export interface ChangedParts {
  readonly queues: QueueService;
  readonly logs: LogService;
  readonly registry: RegistryStore;
}

/** Checks changes against the current state and turns them into steps. */
export class ChangeSteps {
  readonly #core: CoreContext;
  readonly #parts: ChangedParts;

  constructor(core: CoreContext, parts: ChangedParts) {
    this.#core = core;
    this.#parts = parts;
  }

  /** The steps of a batch. All changes are checked first, so a rejected batch creates nothing. */
  of(changes: readonly Change[]): readonly Step[] {
    for (const change of changes) this.#check(change);
    const steps: Step[] = [];
    try {
      for (const change of changes) steps.push(this.#step(change));
    } catch (caught) {
      // Undo the steps before the one that failed.
      for (const step of steps.reverse()) step.lose?.();
      throw BrokerError.from(caught);
    }
    return steps;
  }

  /** Throws when the change cannot be made. */
  #check(change: Change): void {
    switch (change.do) {
      case 'put':
      case 'remove': {
        const version = this.#parts.registry.get(change.kind, change.key)?.version ?? 0;
        if (change.expected !== undefined && change.expected !== version)
          throw versionConflict(change, version, change.expected);
        return;
      }
      case 'create-queue':
        this.#checkNew(
          change.channel,
          change.ifMissing === true,
          this.#parts.queues.channels.find(change.channel),
        );
        return;
      case 'create-log':
        this.#checkNew(change.channel, change.ifMissing === true, this.#parts.logs.find(change.channel));
        return;
      case 'update-queue':
        this.#groupedQueue(change.channel);
        return;
      case 'update-log':
        this.#log(change.channel);
        return;
      case 'set-alias':
        this.#checkAlias(change);
        return;
      case 'delete-queue':
      case 'delete-log':
        this.#checkCondition(change);
        return;
      case 'remove-alias':
    }
  }

  /**
   * Throws if a condition of the deletion does not hold now. Later sends need no check, because they are journaled after the
   * deletion and fail with `not-found`.
   */
  #checkCondition(deletion: Deletion): void {
    const { channel, ifEmpty } = deletion;
    if (deletion.do === 'delete-log') {
      if (ifEmpty === true && this.#parts.logs.find(channel)?.isEmpty === false)
        throw new BrokerError('precondition', `Log '${channel}' is not empty`);
      return;
    }
    const groupedQueue = this.#parts.queues.channels.find(channel)?.groupedQueue;
    if (groupedQueue === undefined) return;
    if (ifEmpty === true && !(deletion.dropsLeased === true ? hasOnlyLeases : isEmpty)(groupedQueue))
      throw new BrokerError('precondition', `Queue '${channel}' is not empty`);
    if (groupedQueue.nextSequence - 1 > (deletion.ifLastSequence ?? Infinity)) throw notIdle(channel);
  }

  #checkNew(name: ChannelName, ifMissing: boolean, found: unknown): void {
    const problem = channelNameProblem(name);
    if (problem !== undefined) throw new BrokerError('invalid-argument', problem);
    if (found !== undefined && !ifMissing)
      throw new BrokerError('already-exists', `Channel '${name}' already exists`);
  }

  #checkAlias({ alias, channel, keep }: Change & { do: 'set-alias' }): void {
    const known = this.#parts.queues.channels.aliases.get(alias);
    if (keep === true && known !== undefined && known !== channel)
      throw new BrokerError(
        'already-exists',
        `'${alias}' is already an alias of '${known}'. Remove that alias first.`,
      );
    const problem = channelNameProblem(alias) ?? channelNameProblem(channel);
    if (problem !== undefined) throw new BrokerError('invalid-argument', problem);
    const { byName, groupedQueueOf } = {
      byName: this.#core.queues.byName,
      groupedQueueOf: this.#core.queues.directory.groupedQueueOf(alias),
    };
    if (byName.has(alias) || this.#parts.logs.byName.has(alias) || groupedQueueOf !== undefined) {
      throw new BrokerError(
        'precondition',
        `Cannot create alias '${alias}': a channel already uses that name`,
      );
    }
    if (alias === channel || this.#parts.queues.channels.aliases.get(channel) !== undefined) {
      throw new BrokerError(
        'invalid-argument',
        `Cannot create an alias for '${channel}': it is itself an alias`,
      );
    }
    if (this.#parts.queues.channels.aliases.isTarget(alias)) {
      throw new BrokerError(
        'invalid-argument',
        `Cannot create alias '${alias}': other aliases point to that name`,
      );
    }
  }

  #groupedQueue(name: ChannelName): GroupedQueue {
    const queue = this.#parts.queues.channels.find(name);
    if (queue === undefined || queue.isGroup)
      throw new BrokerError('not-found', `Queue '${name}' does not exist`);
    return queue.groupedQueue;
  }

  #log(name: ChannelName): EventLog {
    const log = this.#parts.logs.find(name);
    if (log === undefined) throw new BrokerError('not-found', `Log '${name}' does not exist`);
    return log;
  }

  #step(change: Change): Step {
    switch (change.do) {
      case 'put':
        return this.#put(change);
      case 'remove':
        return this.#remove(change);
      case 'create-queue':
        return this.#createQueue(change.channel, { ...DEFAULT_QUEUE_SETTINGS, ...change.settings });
      case 'update-queue':
        return this.#updateQueue(this.#groupedQueue(change.channel), change.settings);
      case 'delete-queue':
        return this.#deleteQueue(change.channel, change.isCounted === true);
      case 'create-log':
        return this.#createLog(change.channel, {
          ...DEFAULT_LOG_SETTINGS,
          ...(change.settings ?? INHERITED_LOG_SETTINGS),
        });
      case 'update-log':
        return this.#updateLog(this.#log(change.channel), change.settings);
      case 'delete-log':
        return this.#deleteLog(change.channel);
      case 'set-alias':
        return this.#setAlias(change.alias, change.channel);
      case 'remove-alias':
        return this.#removeAlias(change.alias);
    }
  }

  #put(change: Change & { do: 'put' }): Step {
    const { kind, key } = change;
    const json = JSON.stringify(change.value);
    if (json.length > REGISTRY_VALUE_BYTES_MAX)
      throw new TooLarge(
        `The definition of ${kind} '${key}' is too large: the limit is ${REGISTRY_VALUE_BYTES_MAX} bytes`,
      );
    const version = (this.#parts.registry.get(kind, key)?.version ?? 0) + 1;
    return {
      version,
      notify: { kind, key },
      write: (w) => {
        w.u8(RecordType.registryPut);
        w.text(kind);
        w.text(key);
        w.varint(version);
        w.text(json);
      },
      // Stores a copy, so that the caller cannot change the value afterwards.
      apply: () => {
        this.#parts.registry.put({ kind, key, version, value: JSON.parse(json) }, json.length);
      },
    };
  }

  #remove(change: Change & { do: 'remove' }): Step {
    const { kind, key } = change;
    return {
      version: 0,
      notify: { kind, key },
      write: (w) => {
        w.u8(RecordType.registryRemove);
        w.text(kind);
        w.text(key);
      },
      apply: () => {
        this.#parts.registry.remove(kind, key);
      },
    };
  }

  #createQueue(name: ChannelName, settings: QueueSettings): Step {
    const { channels } = this.#parts.queues;
    if (channels.find(name) !== undefined) return { version: 0 };
    const queue = channels.create(channels.resolve(name), settings);
    return {
      version: 0,
      write: (w) => {
        if (!settings.durable) return;
        const open = { id: queue.id, kind: ChannelKind.queue, name: queue.name, baseId: 0 };
        writeOpenChannel(w, { ...open, settings: JSON.stringify(settings) });
      },
      lose: () => {
        if (queue.deleted) return;
        const { groupedQueue } = queue;
        // Sends that failed with this entry have already been removed from the queue.
        if ([...groupedQueue.members].every((member) => member.empty)) {
          this.#parts.queues.drop(groupedQueue);
          return;
        }
        // Messages moved here meanwhile exist nowhere else, so keep the queue and write its record again.
        const w = new EntryWriter(0);
        w.begin(256);
        const open = { id: queue.id, kind: ChannelKind.queue, name: queue.name, baseId: 0 };
        writeOpenChannel(w, { ...open, settings: JSON.stringify(settings) });
        this.#core.pipeline.writeAgain(w.take());
      },
    };
  }

  #createLog(name: ChannelName, settings: LogSettings): Step {
    const { logs, queues } = this.#parts;
    if (logs.find(name) !== undefined) return { version: 0 };
    const log = logs.create(queues.channels.resolve(name), settings);
    return {
      version: 0,
      write: (w) => {
        const open = { id: log.id, kind: ChannelKind.log, name: log.name, baseId: 0 };
        writeOpenChannel(w, { ...open, settings: JSON.stringify(settings) });
      },
      lose: () => {
        if (!log.deleted) logs.drop(log);
      },
    };
  }

  #updateQueue(groupedQueue: GroupedQueue, partial: Partial<QueueSettings>): Step {
    const settings = { ...groupedQueue.settings, ...partial, durable: groupedQueue.settings.durable };
    const json = JSON.stringify(settings);
    return {
      version: 0,
      write: (w) => {
        if (!settings.durable) return;
        w.u8(RecordType.channelSettings);
        w.u32(groupedQueue.base.id);
        w.text(json);
      },
      apply: () => {
        if (!groupedQueue.base.deleted) this.#parts.queues.update(groupedQueue, settings);
      },
    };
  }

  #deleteQueue(name: ChannelName, isCounted: boolean): Step {
    const queue = this.#parts.queues.channels.find(name);
    if (queue === undefined || queue.isGroup) return { version: 0 };
    const { groupedQueue } = queue;
    const end = this.#parts.queues.channels.beginDeletion(queue.name);
    return {
      // The count includes the messages that are being written, because they are stored and confirmed before the deletion.
      version: isCounted ? waitingIn(this.#parts.queues.stats(queue.name)) + queue.arriving : 0,
      write: (w) => {
        if (!groupedQueue.settings.durable) return;
        w.u8(RecordType.deleteChannel);
        w.u32(queue.id);
      },
      apply: () => {
        end();
        if (!queue.deleted) this.#parts.queues.drop(groupedQueue, { report: true });
      },
      lose: end,
    };
  }

  #updateLog(log: EventLog, partial: Partial<EventLog['settings']>): Step {
    const { inherited, pausedAt } = log.settings;
    // A pause and the limits are set independently of each other.
    const getsOwnLimits = inherited === true && Object.keys(partial).some((key) => key !== 'pausedAt');
    const base = getsOwnLimits
      ? { ...DEFAULT_LOG_SETTINGS, ...(pausedAt !== undefined && { pausedAt }) }
      : log.settings;
    const settings = { ...base, ...partial };
    return {
      version: 0,
      write: (w) => {
        w.u8(RecordType.channelSettings);
        w.u32(log.id);
        w.text(JSON.stringify(settings));
      },
      apply: () => {
        log.settings = settings;
        if (!log.deleted) this.#parts.logs.retain(log);
        for (const subscription of log.subscriptions) subscription.wake();
      },
    };
  }

  #deleteLog(name: ChannelName): Step {
    const log = this.#parts.logs.find(name);
    if (log === undefined) return { version: 0 };
    const end = this.#parts.queues.channels.beginDeletion(log.name);
    return {
      version: 0,
      write: (w) => {
        w.u8(RecordType.deleteChannel);
        w.u32(log.id);
      },
      apply: () => {
        end();
        if (!log.deleted) this.#parts.logs.delete(log);
      },
      lose: end,
    };
  }

  #setAlias(alias: ChannelName, channel: ChannelName): Step {
    return {
      version: 0,
      write: (w) => {
        w.u8(RecordType.aliasSet);
        w.text(alias);
        w.text(channel);
      },
      apply: () => this.#parts.queues.channels.aliases.set(alias, channel),
    };
  }

  #removeAlias(alias: ChannelName): Step {
    return {
      version: 0,
      write: (w) => {
        w.u8(RecordType.aliasRemove);
        w.text(alias);
      },
      apply: () => this.#parts.queues.channels.aliases.delete(alias),
    };
  }
}
