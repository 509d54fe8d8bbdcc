import type { ChannelName } from '../channel-name.ts';
import { BrokerError } from '../errors.ts';
import type { TransactionalSource } from '../queue/enqueue/plan.ts';
import type { PositionMove } from '../send-types.ts';
import type { EntryWriter } from '../records/entry-writer.ts';
import { RecordType } from '../records/records.ts';
import { setCursor, type EventLog } from './event-log.ts';

export function writePosition(w: EntryWriter, log: EventLog, name: string, sequence: number): void {
  w.u8(RecordType.cursor);
  w.u32(log.id);
  w.text(name);
  w.u64(sequence);
}

/** Advances durable positions in the journal entry of a transfer. Throws `lease-lost` if one has moved, is moving or is gone. */
export function preparePositions(
  given: readonly PositionMove[],
  find: (name: ChannelName) => EventLog | undefined,
): TransactionalSource {
  const moves = given.map(({ channel, durable, first, last }) => {
    const log = find(channel);
    if (log === undefined || (log.cursors.get(durable) ?? first) >= first || log.advancing?.has(durable))
      throw new BrokerError('lease-lost', `The position '${durable}' in '${channel}' has changed`);
    return { log, durable, last };
  });
  const end = (): void => {
    for (const { log, durable } of moves) log.advancing?.delete(durable);
  };
  return {
    takesEffect: 'when-durable',
    durable: true,
    isReportedLast: true,
    write(w) {
      for (const { log, durable, last } of moves) if (!log.deleted) writePosition(w, log, durable, last);
    },
    begin() {
      for (const { log, durable } of moves) (log.advancing ??= new Set()).add(durable);
    },
    commit() {
      for (const { log, durable, last } of moves) if (log.cursors.has(durable)) setCursor(log, durable, last);
      end();
    },
    lose: end,
  };
}
