// On Linux, Node opens a file for these figures, and throws if the process has no file descriptor left. They then keep their last values.

let last: NodeJS.MemoryUsage = { rss: 0, heapTotal: 0, heapUsed: 0, external: 0, arrayBuffers: 0 };

export function memoryUsage(): NodeJS.MemoryUsage {
  return update(() => process.memoryUsage());
}

/** Cheaper than `memoryUsage`. */
export function residentBytes(): number {
  return update(() => ({ ...last, rss: process.memoryUsage.rss() })).rss;
}

function update(read: () => NodeJS.MemoryUsage): NodeJS.MemoryUsage {
  try {
    last = read();
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code !== 'EMFILE' && code !== 'ENFILE') throw error;
  }
  return last;
}
