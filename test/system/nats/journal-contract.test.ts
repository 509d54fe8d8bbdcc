import { readdirSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { jetstreamManager } from '@nats-io/jetstream';
import type { NatsConnection } from '@nats-io/transport-node';
import { SystemClock } from '../../../src/base/clock.ts';
import { silentLog } from '../../../src/base/log.ts';
import type { Bus, Coordinator } from '../../../src/cluster/contract.ts';
import { openNatsBus } from '../../../src/cluster/nats/bus.ts';
import { connectNats } from '../../../src/cluster/nats/connection.ts';
import { decodeFrame, encodeFrame, FrameKind, type Frame } from '../../../src/cluster/nats/frames.ts';
import { openNatsCoordinator } from '../../../src/cluster/nats/coordinator.ts';
import { unsafeSettings } from '../../../src/cluster/health/stream-settings.ts';
import { connectSubjects } from '../../../src/cluster/nats/bus-connection.ts';
import { journalNames, openJetStreamJournal, openNatsStream } from '../../../src/journal/jetstream/index.ts';
import { PublishError, type Expected, type FencedStream } from '../../../src/journal/jetstream/stream.ts';
import {
  natsIsAtLeast,
  natsMissing,
  startNats,
  type NatsServers,
} from '../../support/cluster/nats-server.ts';
import { busContract } from '../../interfaces/bus.contract.ts';
import { coordinatorContract } from '../../interfaces/coordinator.contract.ts';
import { journalContract } from '../../interfaces/journal.contract.ts';

// One server for the whole file. Each test uses its own cluster name on it.
describe.skipIf(natsMissing !== undefined)('NATS', () => {
  let nats: NatsServers;
  let fresh = 0;
  const clusterOf = new Map<Coordinator, string>();
  const connections = new Map<Coordinator, NatsConnection>();
  beforeAll(async () => {
    nats = await startNats();
  });
  afterAll(async () => {
    for (const nc of connections.values()) await nc.close();
    await nats.stop();
  });

  const times = { leaseMs: 600, beatMs: 100 };
  let members = 0;
  async function member(cluster: string): Promise<Coordinator> {
    const nc = await connectNats({ servers: nats.url.split(','), name: 'test', log: silentLog });
    const coordinator = await openNatsCoordinator({
      nc,
      id: `m${members++}`,
      bucket: cluster,
      replicas: 1,
      times,
      clock: new SystemClock(),
      monotonicMs: () => performance.now(),
      log: silentLog,
    });
    clusterOf.set(coordinator, cluster);
    connections.set(coordinator, nc);
    return coordinator;
  }

  async function busOf(coordinator: Coordinator): Promise<Bus> {
    const parts = { clock: new SystemClock(), log: silentLog };
    const beside = connections.get(coordinator)!;
    const subjects = await connectSubjects({ ...parts, beside, identity: { name: 'test' } });
    return openNatsBus({ ...parts, subjects, coordinator, prefix: clusterOf.get(coordinator)! });
  }

  coordinatorContract({
    name: 'NATS',
    create: () => member(`cluster-${fresh++}`),
    join: (first) => member(clusterOf.get(first) ?? ''),
    cutOff: async (one) => connections.get(one)?.close(),
    takeoverMs: 2000,
  });

  it('watches the bucket with a consumer that writes nothing to disk', async () => {
    const one = await member('watched');
    const { consumers } = await jetstreamManager(connections.get(one)!);
    const listed = await consumers.list('KV_watched').next();
    await one.close();
    expect(new Set(listed.map(({ config }) => config.mem_storage))).toEqual(new Set([true]));
  });

  journalContract('NATS', async () => {
    const names = journalNames(`journal-${fresh++}`, 0);
    const nc = await connectNats({ servers: nats.url.split(','), name: 'test', log: silentLog });
    const open = (name: string, subject: string): Promise<FencedStream> =>
      openNatsStream({ nc, clock: new SystemClock(), name, subject, replicas: 1 });
    const log = await open(names.stream, names.all);
    const checkpoints = await open(names.checkpoints, names.allCheckpoints);
    let leaderEpoch = 0;
    let isFull = false;
    const failing: FencedStream = {
      payloadBytesMax: log.payloadBytesMax,
      publish: async (subject: string, payload: Uint8Array, expected: Expected) => {
        if (!isFull) return log.publish(subject, payload, expected);
        isFull = false;
        throw new PublishError('full', 'no space');
      },
      get: (seq) => log.get(seq),
      last: (subject) => log.last(subject),
      lastSeq: () => log.lastSeq(),
      next: (seq) => log.next(seq),
      purge: (subject, below) => log.purge(subject, below),
      subjects: () => log.subjects(),
      freeBytes: () => log.freeBytes(),
    };
    return {
      open: () =>
        openJetStreamJournal({
          stream: failing,
          checkpoints,
          names,
          leaderEpoch: ++leaderEpoch,
          extentBytes: 4096,
          clock: new SystemClock(),
          monotonicMs: () => performance.now(),
          log: silentLog,
        }),
      // The next leader takes over the journal while this one is still running.
      crash: async () => undefined,
      failNextGroup: () => void (isFull = true),
      dispose: () => nc.close(),
    };
  });

  it("a purge removes a subject's messages below a sequence, and no others", async () => {
    const nc = await connectNats({ servers: nats.url.split(','), name: 'test', log: silentLog });
    const name = `purged-${fresh++}`;
    const stream = await openNatsStream({
      nc,
      clock: new SystemClock(),
      name,
      subject: `${name}.>`,
      replicas: 1,
    });
    const seqs = async (): Promise<readonly number[]> => {
      const found: number[] = [];
      for (let seq = 1; ; seq = (found.at(-1) ?? 0) + 1) {
        const next = await stream.next(seq);
        if (next === undefined) return found;
        found.push(next.seq);
      }
    };
    for (const subject of ['a', 'b', 'a', 'b', 'a'])
      await stream.publish(`${name}.${subject}`, Buffer.from('x'), {});
    for (const below of [0, 1]) await stream.purge(`${name}.a`, below);
    expect(await seqs()).toEqual([1, 2, 3, 4, 5]);
    await stream.purge(`${name}.a`, 5);
    expect(await seqs()).toEqual([2, 4, 5]);
    // The purge has not changed the subject's last sequence.
    await expect(stream.publish(`${name}.a`, Buffer.from('x'), { lastSubjectSeq: 0 })).rejects.toThrow();
    expect(await stream.publish(`${name}.a`, Buffer.from('x'), { lastSubjectSeq: 5 })).toBe(6);
    await stream.purge(`${name}.b`);
    expect(await seqs()).toEqual([5, 6]);
    await nc.close();
  });

  it.skipIf(!natsIsAtLeast(12))(
    'stores a new stream in file blocks of 4 MiB, with no setting that counts as unsafe',
    async () => {
      const nc = await connectNats({ servers: nats.url.split(','), name: 'test', log: silentLog });
      const name = 'blocks';
      const stream = await openNatsStream({ nc, clock: new SystemClock(), name, subject: name, replicas: 1 });
      for (let i = 0; i < 12; i++) await stream.publish(name, Buffer.alloc(512 << 10), {});
      const { config } = await (await jetstreamManager(nc)).streams.info(name);
      await nc.close();
      expect(unsafeSettings(config, 1)).toEqual([]);
      const files = readdirSync(nats.storeDir(0), { recursive: true, encoding: 'utf8' });
      expect(files.filter((file) => file.includes(name) && file.endsWith('.blk'))).toHaveLength(2);
    },
  );

  describe('frames that were lost in transit', () => {
    const service = 'echo';
    const part = (number: number, last: boolean) => ({
      call: 1,
      part: number,
      last,
      service,
      caller: 'm',
      sender: 'm',
    });

    it.each([
      ['from the middle', [part(0, false), part(2, true)]],
      ['from the front', [part(1, true)]],
    ])('%s, the remaining frames are not treated as a request', async (_where, parts) => {
      const cluster = `cluster-${fresh++}`;
      const coordinator = await member(cluster);
      const nc = connections.get(coordinator)!;
      const bus = await busOf(coordinator);
      const served: Uint8Array[] = [];
      bus.serve(service, { request: (_from, body) => Promise.resolve(served.push(body)).then(() => body) });
      const answers = nc.subscribe(`${cluster}.bus.m.>`, { max: 1 });
      for (const one of parts) {
        const payload = Buffer.from(`part ${one.part}`);
        nc.publish(
          `${cluster}.bus.${coordinator.self.id}.1`,
          encodeFrame({ ...one, kind: FrameKind.request, payload }),
        );
      }
      for await (const { data } of answers)
        expect(decodeFrame(Buffer.from(data))).toMatchObject({ kind: FrameKind.fail, call: 1 });
      expect(served).toEqual([]);
      await bus.close();
      await coordinator.close();
    });

    it('from a reply or a chunk make the call or stream fail', async () => {
      const cluster = `cluster-${fresh++}`;
      const coordinator = await member(cluster);
      const nc = connections.get(coordinator)!;
      const bus = await busOf(coordinator);
      const self = coordinator.self.id;
      // A hand-written peer that replies with only the second of two frames.
      nc.subscribe(`${cluster}.bus.m.>`, {
        callback: (_error, { data }) => {
          const { kind, call, caller } = decodeFrame(Buffer.from(data))!;
          const say = (frame: Partial<Frame>): void => {
            const whole = {
              call,
              caller,
              service,
              sender: 'm',
              part: 0,
              last: true,
              payload: Buffer.from('x'),
            };
            nc.publish(
              `${cluster}.bus.${self}.${call}`,
              encodeFrame({ ...whole, kind: FrameKind.reply, ...frame }),
            );
          };
          if (kind === FrameKind.request) say({ part: 1 });
          if (kind !== FrameKind.open) return;
          say({ kind: FrameKind.opened });
          say({ kind: FrameKind.data, part: 0 });
          say({ kind: FrameKind.data, part: 2 });
        },
      });
      // The bus uses another connection, so its request could otherwise arrive before the subscription.
      await nc.flush();
      const peer = { id: 'm' };
      await expect(bus.request(peer, service, Buffer.from('x'), 5000)).rejects.toThrow('lost');
      const stream = await bus.open(peer, service);
      expect(await stream.read()).toEqual(Buffer.from('x'));
      await expect(stream.read()).rejects.toThrow('lost');
      await bus.close();
      await coordinator.close();
    });
  });

  busContract('NATS', async () => {
    const cluster = `cluster-${fresh++}`;
    const end = async (): Promise<{ coordinator: Coordinator; bus: Bus }> => {
      const coordinator = await member(cluster);
      return {
        coordinator,
        bus: await busOf(coordinator),
      };
    };
    const ends = [await end(), await end()] as const;
    return {
      one: { self: ends[0].coordinator.self, bus: ends[0].bus },
      two: { self: ends[1].coordinator.self, bus: ends[1].bus },
      dispose: async () => {
        for (const { coordinator, bus } of ends) {
          await bus.close();
          await coordinator.close();
        }
      },
    };
  });
});
