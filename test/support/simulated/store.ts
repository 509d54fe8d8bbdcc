import { ManualClock } from '../../../src/base/clock.ts';
import { nextTurn } from '../../../src/base/turn.ts';
import { openBroker, type OpenBroker } from '../../../src/core/broker.ts';
import type { ChannelName } from '../../../src/core/channel-name.ts';
import type { CoreLimits } from '../../../src/core/core-context.ts';
import type { Journal } from '../../../src/core/ports/journal.ts';
import { openDiskJournal } from '../../../src/journal/disk/index.ts';
import { RecordingLog } from '../core/disk-store.ts';
import { SimulatedDisk } from './disk.ts';

export const STORE_DIRECTORY = '/store';
/** Event-loop ticks in one simulated step, which is enough for a few dozen operations of the simulated disk. */
const TURNS_PER_STEP = 150;
const STEP_MS = 250;

export interface SimulatedStoreOptions {
  readonly extentBytes: number;
  readonly minFreeBytes?: number;
  readonly limits?: Partial<CoreLimits>;
  readonly seed?: number;
}

/** A broker on the disk journal, on a simulated disk and a manual clock. */
export class SimulatedStore {
  readonly disk: SimulatedDisk;
  readonly log = new RecordingLog();
  clock = new ManualClock();
  readonly #options: SimulatedStoreOptions;

  constructor(options: SimulatedStoreOptions) {
    this.#options = options;
    this.disk = new SimulatedDisk(options.seed ?? 1);
  }

  /** Opens the journal in a new process. An earlier process is gone, as after SIGKILL. */
  openJournal(): Promise<Journal> {
    const { extentBytes, minFreeBytes = 0 } = this.#options;
    this.clock = new ManualClock(this.clock.now());
    const { clock, log } = this;
    const files = this.disk.boot();
    return openDiskJournal({
      directory: STORE_DIRECTORY,
      extentBytes,
      minFreeBytes,
      freshBytesMax: 0,
      clock,
      log,
      files,
    });
  }

  async start(): Promise<OpenBroker> {
    const journal = await this.openJournal();
    return openBroker({ journal, clock: this.clock, log: this.log, limits: this.#options.limits ?? {} });
  }

  /** Moves the clock, and lets the disk work in between. */
  async pass(ms: number): Promise<void> {
    for (let passed = 0; passed < ms; passed += STEP_MS) {
      this.clock.advance(STEP_MS);
      for (let turn = 0; turn < TURNS_PER_STEP; turn++) await nextTurn();
    }
  }

  paths(prefix: string): string[] {
    return this.disk
      .paths()
      .filter((path) => path.startsWith(`${STORE_DIRECTORY}/${prefix}`))
      .sort();
  }

  /** The live content of a file: changing it changes the file. */
  bytesOf(path: string): Buffer {
    const inode = this.disk.find(path);
    if (inode === undefined) throw new Error(`There is no file ${path}`);
    return inode.bytes.subarray(0, inode.size);
  }

  /** The bytes of the first segment that contains `text`, from that text on. */
  find(text: string): Buffer {
    const bytes = this.paths('segment-')
      .map((path) => this.bytesOf(path))
      .find((one) => one.includes(text));
    if (bytes === undefined) throw new Error(`No segment contains ${text}`);
    return bytes.subarray(bytes.indexOf(text));
  }
}

/** Receives and acknowledges up to `most` messages, and returns their bodies. */
export async function drain(broker: OpenBroker, channel: ChannelName, most = Infinity): Promise<string[]> {
  const bodies: string[] = [];
  while (bodies.length < most) {
    const max = Math.min(10, most - bodies.length);
    const tokens = await broker.receive({
      channel,
      max,
      waitMs: 0,
      dispatchMode: { kind: 'lease', leaseMs: 0 },
    });
    if (tokens.length === 0) break;
    bodies.push(...tokens.map(({ message }) => Buffer.from(message.body).toString()));
    await broker.settle({ tokens, settlement: { kind: 'ack' } });
  }
  return bodies;
}
