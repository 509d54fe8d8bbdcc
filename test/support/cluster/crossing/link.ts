// Joins the two sides of a partition's session without a bus, so that a test sees their bytes. Each side may be of another release.
import { ByteReader, ByteWriter } from '../../../../src/base/bytes.ts';
import { ManualClock } from '../../../../src/base/clock.ts';
import { silentLog } from '../../../../src/base/log.ts';
import { decodeChanges, encodeChanges, factFrames } from '../../../../src/cluster/catalog/frames.ts';
import { withFeatures } from '../../../../src/cluster/features.ts';
import type { Partition } from '../../../../src/cluster/partitions/partition.ts';
import type { SessionListener } from '../../../../src/cluster/remote/link.ts';
import { LostReceives } from '../../../../src/cluster/remote/lost-receives.ts';
import { attachPartition } from '../../../../src/cluster/remote/remote-partition.ts';
import { ServedPartition } from '../../../../src/cluster/remote/served-partition.ts';
import { MessageView } from '../../../../src/core/message-codec.ts';

export const THIS_BUILD = {
  attachPartition,
  ServedPartition,
  MessageView,
  withFeatures,
  encodeChanges,
  decodeChanges,
  factFrames,
};

/** The codecs of one release. */
export type Build = typeof THIS_BUILD;

export async function loadBuild(dist: string): Promise<Build> {
  const files = [
    'cluster/catalog/frames',
    'cluster/features',
    'cluster/remote/remote-partition',
    'cluster/remote/served-partition',
    'core/message-codec',
  ];
  return Object.assign({}, ...(await Promise.all(files.map((file) => import(`${dist}/${file}.js`)))));
}

export interface Crossing {
  readonly caller: Build;
  readonly leader: Build;
  /** Gets every message of both directions, as hex. */
  readonly bytes: string[];
}

function sessionTo(listener: () => SessionListener, bytes: string[]): object {
  let w = new ByteWriter();
  return {
    begin: () => (w = new ByteWriter()),
    end() {
      const message = Buffer.from(w.buffer.subarray(0, w.length));
      bytes.push(message.toString('hex'));
      queueMicrotask(() => listener().message(new ByteReader(message)));
    },
    close: () => undefined,
  };
}

/** Makes one call through a session. The leader's `method` gives `answer`. Returns the arguments that it got, and the caller's result. */
export async function callLeader(
  { caller, leader, bytes }: Crossing,
  method: string,
  call: (partition: Partition) => unknown,
  answer?: unknown,
): Promise<{ args: unknown[]; result: unknown }> {
  let args: unknown[] | undefined;
  const record = (...given: unknown[]): unknown => {
    args = given;
    return ['consume', 'subscribe'].includes(method) ? answer : Promise.resolve(answer);
  };
  const methods = { [method]: record };
  const partition = {
    ...methods,
    batches: methods,
    groupLocks: methods,
    leases: { assign: () => undefined, isForeign: () => false },
  };
  const open = (_member: unknown, _service: string, _write: unknown, listener: SessionListener): object => {
    const served = new leader.ServedPartition({
      partition,
      session: sessionTo(() => listener, bytes),
      sent: { batches: 0 },
      attachments: new Set(),
      lostReceives: new LostReceives(),
      clock: new ManualClock(),
      log: silentLog,
    } as never);
    return sessionTo(() => served, bytes);
  };
  const remote = await caller.attachPartition({
    links: { open, log: silentLog } as never,
    member: { id: 'leader', about: leader.withFeatures({}) },
    partition: 1,
    translators: new Map(),
  });
  const result = await call(remote);
  // A consumer or a subscription gets no answer.
  await new Promise(setImmediate);
  if (args === undefined) throw new Error(`The leader's ${method} was not called`);
  return { args, result };
}
