import { quietTurns } from '../harness/turns.ts';
import type {
  DirectoryLock,
  DiskSpace,
  Done,
  FileLayer,
  StoreFile,
} from '../../../src/journal/disk/files/file-layer.ts';

/** A file layer that simulates a full or broken disk on request. Everything else goes to the layer below. */
export class FailingFiles implements FileLayer {
  readonly #below: FileLayer;
  #writes: { readonly code: string; left: number } | undefined;
  #fills: { readonly code: string; left: number } | undefined;
  #syncs: { readonly code: string; left: number } | undefined;
  #held: (() => void)[] | undefined;
  /** The calls that the layer below has not finished. */
  #running = 0;
  /** The number of zero-filling writes. */
  fills = 0;
  /** The number of file syncs. */
  syncs = 0;
  #opens: { readonly code: string; left: number } | undefined;
  /** Reported instead of the real one. */
  freeBytes: number | undefined;

  constructor(below: FileLayer) {
    this.#below = below;
  }

  /** The next `count` writes of entries write half of their bytes and fail. */
  failWrites(code: string, count = Number.POSITIVE_INFINITY): void {
    this.#writes = { code, left: count };
  }

  /** The next `count` zero-filling writes write half of their bytes and fail. */
  failFills(code: string, count = Number.POSITIVE_INFINITY): void {
    this.#fills = { code, left: count };
  }

  failSyncs(code: string, count = Number.POSITIVE_INFINITY): void {
    this.#syncs = { code, left: count };
  }

  /** The next `count` file creations fail. */
  failCreates(code: string, count = Number.POSITIVE_INFINITY): void {
    this.#opens = { code, left: count };
  }

  /** Zero-filling writes wait for `releaseFills`. */
  holdFills(): void {
    this.#held = [];
  }

  releaseFills(): void {
    const held = this.#held ?? [];
    this.#held = undefined;
    for (const write of held) write();
  }

  /** Resolves when no call is running and none has followed the last one. A held write does not count. */
  async idle(): Promise<void> {
    do await quietTurns(1);
    while (this.#running > 0);
  }

  heal(): void {
    this.releaseFills();
    this.#writes = undefined;
    this.#fills = undefined;
    this.#syncs = undefined;
    this.#opens = undefined;
  }

  async open(path: string, mode: 'read' | 'write' | 'create'): Promise<StoreFile> {
    const error = mode === 'create' ? due(this.#opens) : undefined;
    if (error !== undefined) throw error;
    const file = await this.#counted(this.#below.open(path, mode));
    return {
      write: (buffers, offset, durable, done) => {
        const zeros = buffers.every((buffer) => buffer.every((byte) => byte === 0));
        const failed = due(zeros ? this.#fills : this.#writes);
        if (zeros) this.fills += 1;
        if (failed === undefined) {
          const write = (): void => file.write(buffers, offset, durable, this.#counting(done));
          if (zeros && this.#held !== undefined) this.#held.push(write);
          else write();
          return;
        }
        const first = buffers[0] as Uint8Array;
        file.write(
          [first.subarray(0, first.length >> 1)],
          offset,
          false,
          this.#counting(() => done(failed)),
        );
      },
      sync: (done: Done) => {
        const failed = due(this.#syncs);
        this.syncs += 1;
        if (failed === undefined) file.sync(this.#counting(done));
        else setImmediate(this.#counting(done), failed);
      },
      read: (target, offset) => this.#counted(file.read(target, offset)),
      truncate: (length) => this.#counted(file.truncate(length)),
      size: () => this.#counted(file.size()),
      close: () => this.#counted(file.close()),
    };
  }

  makeDirectory(path: string): Promise<void> {
    return this.#counted(this.#below.makeDirectory(path));
  }

  list(directory: string): Promise<string[]> {
    return this.#counted(this.#below.list(directory));
  }

  rename(from: string, to: string): Promise<void> {
    return this.#counted(this.#below.rename(from, to));
  }

  remove(path: string): Promise<void> {
    return this.#counted(this.#below.remove(path));
  }

  syncDirectory(directory: string): Promise<void> {
    return this.#counted(this.#below.syncDirectory(directory));
  }

  async space(directory: string): Promise<DiskSpace> {
    const space = await this.#counted(this.#below.space(directory));
    return this.freeBytes === undefined ? space : { ...space, freeBytes: this.freeBytes };
  }

  async lock(directory: string): Promise<DirectoryLock> {
    const lock = await this.#counted(this.#below.lock(directory));
    return { ...(lock.lease && { lease: lock.lease }), release: () => this.#counted(lock.release()) };
  }

  #counted<T>(call: Promise<T>): Promise<T> {
    this.#running++;
    return call.finally(() => this.#running--);
  }

  #counting(done: Done): Done {
    this.#running++;
    return (error) => {
      this.#running--;
      done(error);
    };
  }
}

function due(plan: { readonly code: string; left: number } | undefined): NodeJS.ErrnoException | undefined {
  if (plan === undefined || plan.left <= 0) return undefined;
  plan.left -= 1;
  return Object.assign(new Error(`injected ${plan.code}`), { code: plan.code });
}
