import type { Done, FileLayer, LockLease, StoreFile } from '../files/file-layer.ts';

/**
 * The files of a locked store. A process that was suspended for longer than its lease may have lost the lock meanwhile, so without a valid
 * lease a change is made only after the lock was checked, and is reported as done only after it was checked again.
 */
export function fencedFiles(files: FileLayer, lease: LockLease): FileLayer {
  return {
    makeDirectory: (path) => files.makeDirectory(path),
    list: (directory) => files.list(directory),
    space: (directory) => files.space(directory),
    lock: (directory) => files.lock(directory),
    syncDirectory: (directory) => files.syncDirectory(directory),
    rename: (from, to) => whileLocked(lease, () => files.rename(from, to)),
    remove: (path) => whileLocked(lease, () => files.remove(path)),
    open: async (path, mode) => {
      if (mode === 'read') return files.open(path, mode);
      return fencedFile(await whileLocked(lease, () => files.open(path, mode)), lease);
    },
  };
}

async function whileLocked<T>(lease: LockLease, change: () => Promise<T>): Promise<T> {
  if (!lease.isValid()) await lease.confirm();
  return change();
}

function fencedFile(file: StoreFile, lease: LockLease): StoreFile {
  const checked =
    (done: Done): Done =>
    (error) => {
      if (error !== null || lease.isValid()) done(error);
      else lease.confirm().then(() => done(null), done);
    };
  return {
    write: (buffers, offset, durable, done) => {
      if (lease.isValid()) file.write(buffers, offset, durable, checked(done));
      else lease.confirm().then(() => file.write(buffers, offset, durable, checked(done)), done);
    },
    sync: (done) => file.sync(checked(done)),
    truncate: (length) => whileLocked(lease, () => file.truncate(length)),
    read: (target, offset) => file.read(target, offset),
    size: () => file.size(),
    close: () => file.close(),
  };
}
