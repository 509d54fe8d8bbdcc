/** Called once; `error` carries the system's `code` (`ENOSPC`, `EIO`, …). */
export type Done = (error: NodeJS.ErrnoException | null) => void;

/** Size and free space of the file system that holds a directory. */
export interface DiskSpace {
  readonly freeBytes: number;
  readonly totalBytes: number;
}

/** An open file. Calls may overlap. The hot ones take callbacks, to avoid a promise for each commit. */
export interface StoreFile {
  /**
   * Writes all of `buffers` at `offset`. With `durable`, these bytes (but not the rest of the file) are on
   * the device when `done` reports success. After an error, it is unknown which bytes were written.
   */
  write(buffers: readonly Uint8Array[], offset: number, durable: boolean, done: Done): void;
  /** Makes all earlier writes and the file's length durable. */
  sync(done: Done): void;
  /** Fills `target` from `offset` and resolves to the bytes read, which are fewer only at end of file. */
  read(target: Uint8Array, offset: number): Promise<number>;
  truncate(length: number): Promise<void>;
  size(): Promise<number>;
  close(): Promise<void>;
}

/** The time for which the holder of a lock knows that no process on another machine has taken it. */
export interface LockLease {
  /** Cheap enough to ask before every write. */
  isValid(): boolean;
  /** Checks the lock on the file system. Rejects when another process has taken it. */
  confirm(): Promise<void>;
  /** Resolves with the reason when the lock is found to be lost. */
  readonly lost: Promise<string>;
}

export interface DirectoryLock {
  /** Absent when the lock cannot be lost. */
  readonly lease?: LockLease;
  release(): Promise<void>;
}

/**
 * The file operations of the disk journal. All its I/O goes through here, so that tests can simulate power
 * loss, a full disk and I/O errors. Paths are absolute.
 */
export interface FileLayer {
  makeDirectory(path: string): Promise<void>;
  /** Names in a directory, in no order. */
  list(directory: string): Promise<string[]>;
  /** `create` creates a missing file and does not truncate an existing one. */
  open(path: string, mode: 'read' | 'write' | 'create'): Promise<StoreFile>;
  /** Replaces `to` atomically. Durable after `syncDirectory`. */
  rename(from: string, to: string): Promise<void>;
  remove(path: string): Promise<void>;
  syncDirectory(directory: string): Promise<void>;
  space(directory: string): Promise<DiskSpace>;
  /** Locks the directory. Rejects with `precondition`, naming the holder, if another process has it. */
  lock(directory: string): Promise<DirectoryLock>;
}
