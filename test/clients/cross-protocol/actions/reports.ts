/* Runs an action after its dry run, and compares both reports with each other and with the whole broker. */
import { expect } from 'vitest';
import type { RunningBroker } from '../../../../src/app/start.ts';
import { INTERNAL_SUBSCRIPTION_PREFIX } from '../../../../src/core/channel-name.ts';
import type { Json } from '../../../../src/ops/api/responses/json.ts';
import { AdminApi, pathOf } from '../../../support/protocol-helpers/admin-api.ts';

export type Report = Json<'ActionReport'>;

export interface Action {
  readonly action: Report['action'];
  readonly kind: string;
  readonly id?: string;
  readonly definition?: object;
  readonly inFlight?: boolean;
}

const PAST: readonly (readonly [RegExp, string])[] = [
  [/This deletes/, 'Deleted'],
  [/This creates/, 'Created'],
  [/This changes/, 'Changed'],
  [/It also deletes/, 'Also deleted'],
  [/^It has/, 'It had'],
  [/will be removed\. It is/, 'was removed. It was'],
  [/will be set/, 'was set'],
  [/will change/, 'changed'],
  [/will get another/, 'got another'],
];

export function dryRun(api: AdminApi, action: Action): Promise<Report> {
  return api.call('POST', 'dry-runs', action);
}

export async function act(
  api: AdminApi,
  { action, kind, id = '', definition, inFlight }: Action,
): Promise<Report> {
  const path = pathOf(kind, id);
  const [method, url, body] = (
    {
      create: ['POST', `resources/${kind}`, definition],
      update: ['PATCH', path, definition],
      delete: ['DELETE', path, undefined],
      purge: ['POST', `${path}/purge`, { inFlight }],
    } as const
  )[action];
  return (await api.call<{ report: Report }>(method, `${url}?report=true`, body)).report;
}

export const wordsOf = ({ summary, details }: Report): string[] => [summary, ...details];

/** Returns the dry run. Fails unless it has changed nothing, and the action has then reported the same in the past tense. */
export async function tryThenAct(
  api: AdminApi,
  action: Action,
  look: () => Promise<unknown>,
): Promise<Report> {
  const before = await look();
  const planned = await dryRun(api, action);
  expect(await look()).toEqual(before);
  const done = await act(api, action);
  const inPast = (text: string): string => PAST.reduce((at, [from, to]) => at.replace(from, to), text);
  expect(done).toEqual({
    ...planned,
    dryRun: false,
    summary: inPast(planned.summary),
    details: planned.details.map(inPast),
    resource:
      planned.outcome === 'created' ? { ...planned.resource, id: done.resource.id } : planned.resource,
  });
  expect(planned.dryRun).toBe(true);
  return { ...planned, resource: done.resource };
}

/** These come and go with other resources, or with their use. */
const IMPLICIT = /^(kafka-group|mqtt-topic|servicebus-dead-letter-queue) /;

/** Every resource's definition, and the number of all messages. */
export async function inventoryOf(running: RunningBroker) {
  const { resources } = await new AdminApi(running).call<Json<'ResourceSearchPage'>>(
    'GET',
    'resources?sort=name&max=1000',
  );
  const { broker } = running;
  await broker.refresh([]);
  // MQTT keeps its own state in a queue.
  const queues = broker.queues('').filter((name) => name !== 'mqtt.~state');
  await broker.refresh([...queues, ...broker.logs('')]);
  const counts = [
    ...queues
      .flatMap((name) => broker.queueStats(name) ?? [])
      .map((one) => one.ready + one.delayed + one.inFlight),
    ...broker.logs('').map((name) => broker.logStats(name)?.events ?? 0),
  ];
  const entries = resources
    .filter(({ name }) => !name.includes(INTERNAL_SUBSCRIPTION_PREFIX))
    .map(({ kind, id, definition }) => [`${kind} ${id}`, definition] as const);
  return {
    definitions: new Map(entries.filter(([key]) => !IMPLICIT.test(key))),
    messages: counts.reduce((sum, count) => sum + count, 0),
  };
}

/** As `tryThenAct`, and fails unless the report names every resource that went, and counts every message. */
export async function checked(running: RunningBroker, action: Action): Promise<Report> {
  const before = await inventoryOf(running);
  const report = await tryThenAct(new AdminApi(running), action, () => inventoryOf(running));
  const named = [...(report.outcome === 'deleted' ? [report.resource] : []), ...report.removed];
  const { ready, delayed, inFlight, deadLetters, records } = report.destroyed;
  const after = await inventoryOf(running);
  expect([...before.definitions.keys()].filter((key) => !after.definitions.has(key)).sort()).toEqual(
    named
      .map(({ kind, id }) => `${kind} ${id}`)
      .filter((key) => !IMPLICIT.test(key))
      .sort(),
  );
  for (const { kind, id } of named)
    await expect(new AdminApi(running).get(kind, id)).rejects.toThrow(/^404 /);
  if (action.action !== 'create')
    expect(before.messages - after.messages).toBe(ready + delayed + inFlight + deadLetters + records);
  return report;
}
