/* Asks the broker which checks it accepts for each sample, and writes that as the manual's table. */
import type { HostedBroker } from '../../../../src/app/testing/hosted-broker.ts';
import {
  CALL_FAULT_KINDS,
  FAULT_KINDS,
  FAULT_OPERATIONS,
  type FaultInput,
} from '../../../../src/core/ports/faults.ts';
import { MESSAGE_EVENT_KINDS, type MessageEventKind } from '../../../../src/core/ports/observer.ts';
import { openSample, SAMPLES, type Sample } from './samples.ts';

export const PAGE = new URL('../../../../docs/reference/faults.md', import.meta.url);
/** The part of the page that is generated. */
export const TABLE = /(?<=<!-- generated: resource-checks -->)[^]*(?=<!-- \/generated -->)/;
export const DELAY_MS = 3_600_000;

export type FaultCase = Omit<FaultInput, 'channel'>;

/** Every kind of fault, with every operation that it can name. */
export const FAULT_CASES: readonly FaultCase[] = FAULT_KINDS.flatMap((kind) => {
  const fault = { kind, count: 1, ...(['delay', 'reorder', 'slow'].includes(kind) && { delayMs: DELAY_MS }) };
  const isOnCalls = CALL_FAULT_KINDS.some((one) => one === kind);
  return isOnCalls ? FAULT_OPERATIONS.map((operation) => ({ ...fault, operation })) : [fault];
});

interface Accepted {
  readonly events: readonly MessageEventKind[];
  readonly faults: readonly FaultCase[];
}

export async function acceptedEvents(
  { methods: mq }: HostedBroker,
  channel: string,
): Promise<MessageEventKind[]> {
  const answers = MESSAGE_EVENT_KINDS.map((event) =>
    mq.expectNoMessage({ channel, event, messageId: 'absent', timeoutMs: 0 }).then(
      () => [event],
      (error: unknown) => {
        if (!String(error).includes('never has the event')) throw error;
        return [];
      },
    ),
  );
  return (await Promise.all(answers)).flat();
}

export async function acceptedChecks(broker: HostedBroker): Promise<ReadonlyMap<Sample, Accepted>> {
  const { methods: mq } = broker;
  const all = new Map<Sample, Accepted>();
  for (const sample of SAMPLES) {
    const { client, channel } = await openSample(broker, sample);
    const events = await acceptedEvents(broker, channel);
    const answers = FAULT_CASES.map((fault) =>
      mq.addFault({ ...fault, channel }).then(
        () => [fault],
        (error: unknown) => {
          if (!/Cannot add a|never applies/.test(String(error))) throw error;
          return [];
        },
      ),
    );
    all.set(sample, { events, faults: (await Promise.all(answers)).flat() });
    client.cut();
    await mq.reset({});
  }
  return all;
}

const listed = (names: readonly string[]): string => names.map((name) => `\`${name}\``).join(', ') || 'None';

function describeEvents(events: readonly MessageEventKind[]): string {
  const lacking = MESSAGE_EVENT_KINDS.filter((one) => !events.includes(one));
  if (lacking.length === 0) return 'All';
  return lacking.length < events.length ? `All but ${listed(lacking)}` : listed(events);
}

function describeCalls(faults: readonly FaultCase[]): string {
  const described = FAULT_OPERATIONS.flatMap((operation) => {
    const kinds = faults.filter((one) => one.operation === operation).map(({ kind }) => kind);
    const lacking = CALL_FAULT_KINDS.filter((kind) => !kinds.includes(kind));
    if (kinds.length === 0) return [];
    return `\`${operation}\`${lacking.length === 0 ? '' : ` (not ${listed(lacking)})`}`;
  });
  return described.join(', ') || 'None';
}

/** The cells of each line, the head first. Samples with the same checks share a line. */
export function tableRows(all: ReadonlyMap<Sample, Accepted>): readonly (readonly string[])[] {
  const titles = new Map<string, string[]>();
  for (const [{ title }, { events, faults }] of all) {
    const others = faults.filter(({ operation }) => operation === undefined).map(({ kind }) => kind);
    const key = [describeCalls(faults), listed(others), describeEvents(events)].join('|');
    titles.set(key, [...(titles.get(key) ?? []), title]);
  }
  return [
    ['Resource', 'Faults on calls', 'Other faults', 'Events'],
    ...Array.from(titles, ([key, names]) => [names.join(', '), ...key.split('|')]),
  ];
}
