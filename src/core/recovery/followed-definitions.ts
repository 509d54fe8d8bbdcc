import type { ChannelName } from '../channel-name.ts';
import { DEFAULT_LOG_SETTINGS } from '../log-types.ts';
import type { Journal } from '../ports/journal.ts';
import { DEFAULT_QUEUE_SETTINGS } from '../queue-types.ts';
import { readOutcome } from '../records/call-outcomes.ts';
import { ChannelKind, visitRecords, type RecordVisitor } from '../records/records.ts';
import type { PartitionState } from './checkpoint.ts';
import { definitionsOf, type Definitions } from './definitions.ts';

/**
 * Returns a follower's definitions, including the changes in the entries that its journal holds back. On a quiet cluster,
 * the latest changes stay in those entries until something else is written. The state itself is not changed.
 */
export function followedDefinitions(state: PartitionState, journal: Journal): Definitions {
  const replayed = definitionsOf(state);
  if (journal.visitHeldBack === undefined) return replayed;
  const queues = new Map(replayed.queues.map((one) => [state.core.queues.byName.get(one[0])?.id, one]));
  const logs = new Map(replayed.logs.map((one) => [state.logs.byName.get(one[0])?.id, one]));
  const aliases = new Map(replayed.aliases);
  const records = new Map(replayed.records.map((entry) => [`${entry.kind} ${entry.key}`, entry]));
  const setChannel = (id: number, name: ChannelName, isLog: boolean, json: string): void => {
    const settings = JSON.parse(json) as object;
    if (isLog) logs.set(id, [name, { ...DEFAULT_LOG_SETTINGS, ...settings }]);
    else queues.set(id, [name, { ...DEFAULT_QUEUE_SETTINGS, ...settings }]);
  };
  const handlers: Partial<RecordVisitor> = {
    openChannel({ id, kind, name, baseId, settings }) {
      if (baseId === 0) setChannel(id, name as ChannelName, kind === ChannelKind.log, settings);
    },
    channelSettings(id, settings) {
      const [name] = queues.get(id) ?? logs.get(id) ?? [];
      if (name !== undefined) setChannel(id, name, logs.has(id), settings);
    },
    deleteChannel(id) {
      queues.delete(id);
      logs.delete(id);
    },
    registryPut: (kind, key, version, value) =>
      void records.set(`${kind} ${key}`, { kind, key, version, value: JSON.parse(value) }),
    registryRemove: (kind, key) => void records.delete(`${kind} ${key}`),
    aliasSet: (alias, channel) => void aliases.set(alias, channel as ChannelName),
    aliasRemove: (alias) => void aliases.delete(alias),
    // Read this record although it is not needed, because its visitor must advance the reader.
    callOutcome: (reader) => void readOutcome(reader),
  };
  // All other records are about messages.
  const visitor = new Proxy(handlers, {
    get: (_, name: keyof RecordVisitor) => handlers[name] ?? ((): void => undefined),
  }) as RecordVisitor;
  journal.visitHeldBack((position, payload) => visitRecords(position, payload, visitor));
  return {
    queues: [...queues.values()],
    logs: [...logs.values()],
    aliases: [...aliases],
    records: [...records.values()],
  };
}
