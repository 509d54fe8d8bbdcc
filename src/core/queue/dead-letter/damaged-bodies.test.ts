import { describe, expect, it } from 'vitest';
import { drain, SimulatedStore, STORE_DIRECTORY } from '../../../../test/support/simulated/store.ts';
import { repairStore, verifyStore } from '../../../journal/disk/index.ts';
import { createMemoryJournal } from '../../../journal/memory/index.ts';
import { openBroker, type OpenBroker } from '../../broker.ts';
import type { ChannelName } from '../../channel-name.ts';
import type { StoredMessage } from '../../message.ts';
import type { QueueSettings } from '../../queue-types.ts';
import { exportState, importState } from '../../recovery/portable.ts';

const QUEUE = 'q' as ChannelName;
const DEAD = 'dead' as ChannelName;
const LOG = 'log' as ChannelName;
const BODIES = ['pay=000', 'pay=100', 'pay=200', 'pay=300'];
const INTACT = ['pay=000', 'pay=200', 'pay=300'];

function textsOf(items: readonly { readonly message: StoredMessage }[]): string[] {
  return items.map(({ message }) => Buffer.from(message.body).toString());
}

function messagesFor(channel: ChannelName): { channel: ChannelName; id: string; body: Buffer }[] {
  return BODIES.map((text, i) => ({ channel, id: `id-${i}`, body: Buffer.from(text) }));
}

/** A store that was stopped cleanly, after which `pay=100` became `pay=900`. All four messages share one entry. */
async function damagedStore(
  fill: (broker: OpenBroker) => Promise<unknown>,
  damage = 'pay=900',
): Promise<SimulatedStore> {
  const store = new SimulatedStore({ extentBytes: 64 << 10 });
  const broker = await store.start();
  await fill(broker);
  await broker.close();
  store.find('pay=100').write(damage);
  return store;
}

function queueWith(settings: Partial<QueueSettings> = {}, channel = QUEUE) {
  return async (broker: OpenBroker): Promise<void> => {
    await broker.change([{ do: 'create-queue', channel: QUEUE, settings }]);
    await broker.send(messagesFor(channel), { form: 'send' });
  };
}

async function fillLog(broker: OpenBroker): Promise<void> {
  await broker.append(messagesFor(LOG), { createMissing: true });
}

function reportsOf(store: SimulatedStore): unknown[] {
  return store.log.lines.filter(({ level }) => level === 'error').map(({ fields }) => fields);
}

describe('a message whose stored bytes have changed', () => {
  it('is kept in a file, logged and counted, and the others of its entry are received', async () => {
    const store = await damagedStore(queueWith());
    const broker = await store.start();
    expect(await drain(broker, QUEUE)).toEqual(INTACT);
    const [keptIn = ''] = store.paths('damaged-');
    expect(reportsOf(store)).toMatchObject([{ queue: QUEUE, id: 'id-1', keptIn }]);
    expect(store.bytesOf(keptIn).includes('pay=900')).toBe(true);
    expect(broker.stats()).toMatchObject({ damagedMessages: 1, messages: 0, liveBytes: 0 });
    await broker.close();
    expect((await store.start()).stats().messages).toBe(0);
  });

  it('does not hold up its ordered group', async () => {
    const store = await damagedStore(queueWith({ subChannelMarks: ['.g.'] }, 'q.g.a' as ChannelName));
    const broker = await store.start();
    const bodies: string[] = [];
    while (bodies.length < INTACT.length && broker.stats().messages > 0)
      bodies.push(...(await drain(broker, QUEUE, 1)));
    expect(bodies).toEqual(INTACT);
  });

  it('is not pushed to a consumer, and costs it no credit', async () => {
    const store = await damagedStore(queueWith());
    const bodies: string[] = [];
    (await store.start()).consume({
      channel: QUEUE,
      dispatchMode: { kind: 'auto' },
      credit: INTACT.length,
      onDeliveries: (deliveries) => bodies.push(...textsOf(deliveries)),
      onCancel: () => undefined,
    });
    await store.pass(1000);
    expect(bodies).toEqual(INTACT);
  });

  it('is not shown by peek', async () => {
    const store = await damagedStore(queueWith());
    expect(textsOf(await (await store.start()).peek(QUEUE, 2))).toEqual(['pay=000', 'pay=200']);
  });

  it.each([
    { to: 'a durable queue', target: { channel: DEAD }, durable: true },
    { to: 'a transient queue', target: { channel: DEAD }, durable: false },
    { to: 'a router', target: { route: 'test:dead' }, durable: true },
  ])('is not dead-lettered through $to', async ({ target, durable }) => {
    const store = await damagedStore(
      queueWith({ messageTtlMs: 1000, deadLetter: { target, reasons: ['expired'] } }),
    );
    const broker = await store.start();
    broker.registerRouter('test', () => [{ channel: DEAD }]);
    await broker.change([{ do: 'create-queue', channel: DEAD, settings: { durable } }]);
    await store.pass(2000);
    expect((await drain(broker, DEAD)).sort()).toEqual(INTACT);
    expect(broker.stats()).toMatchObject({ damagedMessages: 1, messages: 0 });
  });

  it('is skipped by the readers of its log, and counted once', async () => {
    const store = await damagedStore(fillLog);
    const broker = await store.start();
    expect(textsOf(await broker.readLog({ channel: LOG, fromSequence: 1, max: 10 }))).toEqual(INTACT);
    expect(textsOf(await broker.subscribe({ channel: LOG, start: { from: 'first' } }).next(10))).toEqual(
      INTACT,
    );
    expect(reportsOf(store)).toMatchObject([{ log: LOG, id: 'id-1', sequence: 2 }]);
  });

  it('lets a subscriber wait for the next event when it is the last of its log', async () => {
    const store = await damagedStore((broker) =>
      broker.append(messagesFor(LOG).slice(0, 2), { createMissing: true }),
    );
    const broker = await store.start();
    const next = broker.subscribe({ channel: LOG, start: { from: 'last' } }).next(10);
    await store.pass(500);
    await broker.append([{ channel: LOG, body: Buffer.from('new') }]);
    expect(textsOf(await next)).toEqual(['new']);
  });

  it.each([
    { seek: 'without a filter', filter: {} },
    { seek: 'with a filter', filter: { route: () => QUEUE } },
  ])('does not come back with a seek $seek', async ({ filter }) => {
    const store = await damagedStore(fillLog);
    const broker = await store.start();
    await broker.change([{ do: 'create-queue', channel: QUEUE, settings: {} }]);
    for (let seeks = 0; seeks < 2; seeks++) {
      await broker.rewind({
        queue: QUEUE,
        log: LOG,
        wants: () => true,
        keeps: () => true,
        restoreMax: 10,
        ...filter,
      });
      expect(await drain(broker, QUEUE)).toEqual(INTACT);
      await broker.readLog({ channel: LOG, fromSequence: 1, max: 10 });
    }
  });

  const kinds = [
    { kind: 'queue', fill: queueWith(), read: (broker: OpenBroker) => drain(broker, QUEUE) },
    {
      kind: 'log',
      fill: fillLog,
      read: async (broker: OpenBroker) =>
        textsOf(await broker.readLog({ channel: LOG, fromSequence: 1, max: 10 })),
    },
  ];

  it.each(kinds)('is not copied by compaction of its $kind', async ({ fill, read }) => {
    const store = await damagedStore(fill);
    const [damagedSegment] = store.paths('segment-');
    const broker = await store.start();
    await broker.change([{ do: 'create-queue', channel: DEAD, settings: {} }]);
    await store.pass(25_000);
    expect(broker.stats().damagedMessages).toBe(1);
    expect(store.paths('segment-')).not.toContain(damagedSegment);
    await broker.close();
    expect(await read(await store.start())).toEqual(INTACT);
  });

  it.each(kinds)('is left out of the export of its $kind', async ({ fill, read }) => {
    const store = await damagedStore(fill);
    const parts = { clock: store.clock, log: store.log };
    const target = createMemoryJournal({});
    await importState(
      { ...parts, journal: target },
      exportState({ ...parts, journal: await store.openJournal() }),
    );
    expect(reportsOf(store)).toMatchObject([{ id: 'id-1' }]);
    expect(
      await read(await openBroker({ ...parts, journal: createMemoryJournal({ image: target.crash(1) }) })),
    ).toEqual(INTACT);
  });

  it('is restored by a repair when one byte has changed', async () => {
    const store = await damagedStore(queueWith());
    expect((await verifyStore(STORE_DIRECTORY, store.disk.boot())).damages).toHaveLength(1);
    const { steps } = await repairStore(STORE_DIRECTORY, { apply: true, files: store.disk.boot() });
    expect(steps).toMatchObject([{ corrected: true }]);
    expect((await verifyStore(STORE_DIRECTORY, store.disk.boot())).damages).toEqual([]);
    expect(await drain(await store.start(), QUEUE)).toEqual(BODIES);
  });

  it.each([false, true])(
    'takes only its own entry along when several bytes have changed (repaired: %s)',
    async (repaired) => {
      const store = await damagedStore(async (broker) => {
        await queueWith()(broker);
        await broker.send([{ channel: QUEUE, body: Buffer.from('later') }], { form: 'send' });
      }, 'pay=999');
      if (repaired) {
        await repairStore(STORE_DIRECTORY, { apply: true, files: store.disk.boot() });
        expect((await verifyStore(STORE_DIRECTORY, store.disk.boot())).damages).toEqual([]);
      }
      expect(await drain(await store.start(), QUEUE)).toEqual(['later']);
      const [keptIn] = store.paths(repaired ? 'torn-' : 'damaged-');
      const reason = expect.stringContaining(repaired ? 'repair' : 'cannot be narrowed down');
      expect(reportsOf(store)).toMatchObject(BODIES.map(() => ({ keptIn, reason })));
    },
  );

  it('does not block its queue when its segment file is missing', async () => {
    const store = new SimulatedStore({ extentBytes: 64 << 10, limits: { cleanBytesPerRound: 0 } });
    const first = await store.start();
    await queueWith()(first);
    await first.send([{ channel: QUEUE, body: Buffer.alloc(100_000) }], { form: 'send' });
    const [path = ''] = store.paths('segment-');
    await first.send([{ channel: QUEUE, body: Buffer.from('later') }], { form: 'send' });
    await first.close();
    await store.disk.boot().remove(path);
    expect(await drain(await store.start(), QUEUE)).toEqual(['\0'.repeat(100_000), 'later']);
  });
});

describe("a group's state whose stored bytes have changed", () => {
  const request = { channel: QUEUE, group: 'q.g.a' as ChannelName, lockMs: 1000, waitMs: 0 };
  const dispatchMode = { kind: 'lease', leaseMs: 0 } as const;

  /** One entry parks a message with new content, and sets the state. */
  async function fill(broker: OpenBroker): Promise<void> {
    await broker.change([{ do: 'create-queue', channel: QUEUE, settings: { subChannelMarks: ['.g.'] } }]);
    await broker.send([{ channel: request.group, body: Buffer.from('old') }], { form: 'send' });
    const lock = (await broker.groupLocks.acquire(request))!;
    const [token] = await broker.receive({ channel: QUEUE, lock, max: 1, waitMs: 0, dispatchMode });
    await broker.commit({
      settlements: [{ token: token!, outcome: 'park', replacement: { body: Buffer.from('new') } }],
      states: [{ lock, bytes: Buffer.from('pay=100') }],
    });
  }

  it.each([true, false])(
    'is restored by a repair, or else reported and removed (repaired: %s)',
    async (repaired) => {
      const store = await damagedStore(fill);
      if (repaired) await repairStore(STORE_DIRECTORY, { apply: true, files: store.disk.boot() });
      const broker = await store.start();
      const lock = (await broker.groupLocks.acquire(request))!;
      if (!repaired) await expect(broker.groupLocks.stateOf(lock)).rejects.toThrow('was damaged');
      expect((await broker.groupLocks.stateOf(lock))?.toString()).toBe(repaired ? 'pay=100' : undefined);
      expect(reportsOf(store)).toMatchObject(repaired ? [] : [{ stateOfGroup: request.group }]);
      const [parked] = await broker.receiveParked({ channel: QUEUE, lock, sequences: [1], dispatchMode });
      expect(Buffer.from(parked!.message.body).toString()).toBe('new');
    },
  );
});
