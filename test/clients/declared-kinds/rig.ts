// One connector on a broker in memory, whose declared kinds are called directly.
import { expect, it, onTestFinished, vi } from 'vitest';
import { configFrom, type ConfigOverrides } from '../../../src/app/read-config.ts';
import { SystemClock } from '../../../src/base/clock.ts';
import { silentLog } from '../../../src/base/log.ts';
import { FixedFields, type Declaration } from '../../../src/connectors/kit/declared/declared-kinds.ts';
import { BROKER_ITSELF } from '../../../src/core/access/own-authority.ts';
import { openBroker } from '../../../src/core/broker.ts';
import type { ChannelName } from '../../../src/core/channel-name.ts';
import { MemoryJournal } from '../../../src/journal/memory/memory-journal.ts';
import { startConnector } from '../../support/broker/access.ts';
import { PolicyGate } from '../../../src/core/access/gatekeeper.ts';
import { AccessPolicy } from '../../../src/core/access/policy.ts';
import { ACCESSES, AccessDenied, NO_HOST, RESOURCE_KINDS } from '../../../src/core/access/resource.ts';
import type { Actor } from '../../../src/connectors/kit/resources/resources.ts';

const POLICY = new AccessPolicy([
  { clientId: 'admin', channel: '.*', kinds: RESOURCE_KINDS, accesses: ACCESSES },
]);

const CONNECTORS = {
  aws: { group: 'aws', settings: { aws: { enable: true, port: 0, webhookAllow: 'loopback' } } },
  gcp: {
    group: 'pubSub',
    settings: { gcp: { enable: true }, pubSub: { port: 0, pushAllowHttp: true, pushAllow: 'loopback' } },
  },
  'service-bus': {
    group: 'serviceBus',
    settings: { serviceBus: { enable: true, port: 0 }, amqp: { port: 0 } },
  },
} as const;

type ConnectorName = keyof typeof CONNECTORS;
/** A connector's lists, as a file has them. */
export type Lists = Record<string, unknown[]>;
export type Rig = Awaited<ReturnType<typeof startRig>>;

/** With `hasRules`, the user `admin` has every right, and no other has any. */
export async function startRig(name: ConnectorName, overrides: ConfigOverrides = {}, hasRules = false) {
  const { group, settings } = CONNECTORS[name];
  const clock = new SystemClock();
  const broker = await openBroker({ journal: new MemoryJournal(), clock, log: silentLog });
  const gate = new PolicyGate(broker, POLICY, undefined, 'off');
  let actor: Actor = { client: BROKER_ITSELF, senderId: 'configuration' };
  const { connector, addresses } = await startConnector(
    name,
    configFrom({ ...overrides, connectors: settings }),
    { broker, clock, log: silentLog, version: '0.0.0', ...(hasRules && { gate }) },
  );
  onTestFinished(async () => {
    await connector.drain(0);
    await connector.stop();
    await broker.close();
  });
  const declared = await connector.loadDeclared();
  const kind = (one: string) => declared.kinds.find((each) => each.kind === one)!;

  /** The declarations in the order of their kinds. */
  async function wanted(lists: Lists): Promise<Declaration[]> {
    const read = configFrom({ connectors: { [group]: lists } }).connectors[group] as unknown as Lists;
    const all = await declared.wanted(
      Object.fromEntries(Object.keys(lists).map((key) => [`connectors.${group}.${key}`, read[key]])),
    );
    return declared.kinds.flatMap((each) => all.filter((one) => one.kind === each.kind));
  }
  const idOf = (one: Declaration) => kind(one.kind).idOf(one.definition) ?? '';

  async function declare(all: Declaration[]): Promise<void> {
    const later: Declaration[] = [];
    for (const one of all) {
      const exists = kind(one.kind).present(idOf(one)) !== undefined;
      if (!exists) await kind(one.kind).create(actor, one.withoutReferences ?? one.definition);
      if (one.withoutReferences !== undefined) later.push(one);
      else if (exists && one.isImplied !== true)
        await kind(one.kind).conform(actor, idOf(one), one.definition);
    }
    for (const one of later) await kind(one.kind).conform(actor, idOf(one), one.definition);
  }

  return {
    broker,
    port: addresses[0]!.port,
    wanted,
    actAs(user: string) {
      actor = { client: gate.clientOf(user, NO_HOST), senderId: user };
    },
    /** Creates or conforms what the lists declare, and removes nothing. Returns each resource as it is then. */
    async apply(lists: Lists) {
      const all = await wanted(lists);
      await declare(all);
      return all.map((one) => ({ kind: one.kind, id: idOf(one), ...kind(one.kind).present(idOf(one))! }));
    },
    present: (one: string, id: string) => kind(one).present(id),
    remove: (one: string, id: string, ifEmpty: boolean) => kind(one).remove(actor, id, ifEmpty),
    /** Delayed, so that none of the broker's workers takes it. */
    async hold(channel: ChannelName) {
      const [sent] = await broker.send(
        [{ channel, body: Buffer.from('kept'), policy: { delayMs: 600_000 } }],
        {
          form: 'send',
        },
      );
      expect(sent?.ok).toBe(true);
    },
  };
}

const statesOf = (resources: Awaited<ReturnType<Rig['apply']>>) =>
  Object.fromEntries(resources.map(({ kind, name, state }) => [`${kind} ${name}`, state]));

/** Two files that declare the same resource, and how a real client reads it. */
export interface Edit {
  readonly title: string;
  readonly full: Lists;
  readonly bare: Lists;
  readonly read: (rig: Rig) => Promise<unknown>;
}

/** Each edit, made in both directions, gives what a fresh creation gives. */
export function testEdits(name: ConnectorName, edits: readonly Edit[]): void {
  it.for(edits)('conforms $title to a bare and to a full definition', async ({ full, bare, read }) => {
    const [first, second] = [await startRig(name), await startRig(name)];
    const seen = async (rig: Rig, lists: Lists) => ({
      states: statesOf(await rig.apply(lists)),
      read: await read(rig),
    });
    const [freshFull, freshBare] = [await seen(first, full), await seen(second, bare)];
    expect(freshFull.states).not.toEqual(freshBare.states);
    expect(freshFull.read).not.toEqual(freshBare.read);
    expect(await seen(first, bare)).toEqual(freshBare);
    expect(await seen(second, full)).toEqual(freshFull);
    expect(JSON.parse(JSON.stringify(freshFull.states))).toStrictEqual(freshFull.states);

    const changes = [vi.spyOn(first.broker, 'change'), vi.spyOn(second.broker, 'change')];
    await first.apply(bare);
    await second.apply(full);
    expect(changes.flatMap(({ mock }) => mock.calls)).toEqual([]);
  });

  it.for(edits)('changes and removes $title only for a user with the rights', async ({ full, bare }) => {
    const rig = await startRig(name, {}, true);
    rig.actAs('admin');
    const bareStates = statesOf(await rig.apply(bare));
    const resources = await rig.apply(full);
    rig.actAs('stranger');
    await expect(rig.apply(bare)).rejects.toBeInstanceOf(AccessDenied);
    for (const { kind, id, state } of resources) {
      await expect(rig.remove(kind, id, false)).rejects.toBeInstanceOf(AccessDenied);
      expect(rig.present(kind, id)?.state).toEqual(state);
    }
    rig.actAs('admin');
    expect(statesOf(await rig.apply(bare))).toEqual(bareStates);
    for (const { kind, id } of resources.toReversed()) {
      await rig.remove(kind, id, true);
      expect(rig.present(kind, id)).toBeUndefined();
    }
  });
}

export function testFixedFields(
  name: ConnectorName,
  cases: readonly (readonly [fields: string[], before: Lists, after: Lists])[],
): void {
  it.for(cases)('refuses to change %s, and changes nothing', async ([fields, before, after]) => {
    const rig = await startRig(name);
    const resources = await rig.apply(before);
    const refusal = await rig.apply(after).catch((caught: unknown) => caught);
    expect(refusal).toBeInstanceOf(FixedFields);
    expect((refusal as FixedFields).fields).toEqual(fields);
    for (const { kind, id, state } of resources) expect(rig.present(kind, id)?.state).toEqual(state);
  });
}

/** The last resource of the kind stays while one of its channels has a message, also one whose send has only begun. */
export function testRemovals(
  name: ConnectorName,
  cases: readonly (readonly [kind: string, lists: Lists, expected: { isStore: boolean; channels: number }])[],
): void {
  it.for(cases)('removes a %s only if it is empty, or on request', async ([kind, lists, expected]) => {
    const rig = await startRig(name);
    const declare = async () => (await rig.apply(lists)).findLast((one) => one.kind === kind)!;
    const { id: emptyId, isStore, queues, logs } = await declare();
    expect({ isStore, channels: queues.length + logs.length }).toEqual(expected);
    await rig.remove(kind, emptyId, true);
    expect(rig.present(kind, emptyId)).toBeUndefined();
    for (let i = 0; i < expected.channels; i++) {
      const resource = await declare();
      const channel = [...resource.queues, ...resource.logs][i]!;
      const isQueue = i < queues.length;
      if (isQueue) await rig.broker.change([{ do: 'create-queue', channel, ifMissing: true }]);
      const sending = isQueue
        ? rig.hold(channel)
        : rig.broker.append([{ channel, body: Buffer.from('kept') }]);
      await expect(rig.remove(kind, resource.id, true)).rejects.toMatchObject({ kind: 'precondition' });
      await sending;
      expect(rig.present(kind, resource.id)?.state).toEqual(resource.state);
      expect(isQueue ? rig.broker.queueStats(channel)?.delayed : rig.broker.logStats(channel)?.events).toBe(
        1,
      );
      await rig.remove(kind, resource.id, false);
      expect(rig.present(kind, resource.id)).toBeUndefined();
      expect(rig.broker.queueStats(channel) ?? rig.broker.logStats(channel)).toBeUndefined();
    }
  });
}

/** Both spellings give equal states and links. Returns the links, each as `kind > relation kind id`. */
export async function linksOfBoth(name: ConnectorName, short: Lists, long: Lists): Promise<string[]> {
  const [first, second] = [
    await (await startRig(name)).apply(short),
    await (await startRig(name)).apply(long),
  ];
  const linksOf = (resources: typeof first) =>
    resources.flatMap(({ kind, links }) => links.map((to) => `${kind} > ${to.relation} ${to.kind} ${to.id}`));
  expect(statesOf(first)).toEqual(statesOf(second));
  expect(linksOf(first)).toEqual(linksOf(second));
  return linksOf(first);
}
