import type { BatchLogs } from '../../../src/core/batch-types.ts';
import type { ChannelName } from '../../../src/core/channel-name.ts';
import type { Translator, WindowHooks } from '../../../src/core/message.ts';
import type { OwnBroker } from '../../../src/core/own-broker.ts';
import type {
  OffsetRange,
  WindowLeaseRequest,
  WindowOutcome,
  WindowRules,
} from '../../../src/core/window-types.ts';
import { COMMAS, createBatchLog } from './batches.ts';

export const WINDOW = { channel: 'shared' as ChannelName, window: 'workers' };
export const DEAD_LOG = 'shared-dead' as ChannelName;
export const RULES: WindowRules = {
  leaseMs: 3_600_000,
  deliveryLimit: 3,
  sizeMax: 12,
  committedOnly: false,
  mayRenew: true,
  hasDeadLetters: true,
};

export function offsetsIn({ first, end }: OffsetRange): number[] {
  return Array.from({ length: end - first }, (_, i) => first + i);
}

/** The batch format `commas`, with dead letters whose body is the record's offset. */
export function sharingFormat(rules = RULES): Translator {
  const windows: WindowHooks = {
    rulesOf: () => rules,
    deadLetterTarget: () => ({ log: DEAD_LOG }),
    deadLetters: ({ runs, target }) => ({
      messages: runs
        .flatMap(offsetsIn)
        .map((offset) => ({ channel: target, body: Buffer.from(String(offset)) })),
      end: runs.at(-1)!.end,
    }),
    report: () => undefined,
    reported: () => Promise.resolve(),
  };
  return Object.assign((origin: Uint8Array) => COMMAS(origin), COMMAS, { windows });
}

/** Register `sharingFormat` afterwards. */
export async function createWindow(broker: OwnBroker): Promise<void> {
  for (const log of [WINDOW.channel, DEAD_LOG]) await createBatchLog(broker, log);
  await broker.batches.setWindow({ ...WINDOW, start: 0 });
}

export async function lease(batches: BatchLogs, holder: string, more: Partial<WindowLeaseRequest> = {}) {
  const limits = { maxRecords: 100, isExact: true, cohortSize: 3, maxBytes: 2 ** 20, atLeastOne: true };
  return (await batches.lease({ ...WINDOW, holder, ...limits, ...more }))!.ranges;
}

export function settle(batches: BatchLogs, holder: string, first: number, ...outcomes: WindowOutcome[]) {
  return batches.settle({
    ...WINDOW,
    holder,
    settlements: [{ first, end: first + outcomes.length, outcomes }],
  });
}

/** Sorted. */
export async function deadOffsets(broker: Pick<OwnBroker, 'readLog'>): Promise<number[]> {
  const events = await broker.readLog({ channel: DEAD_LOG, fromSequence: 1, max: 100_000 });
  return events.map(({ message }) => Number(Buffer.from(message.body))).sort((a, b) => a - b);
}
