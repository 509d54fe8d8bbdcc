/*
 * Runs in the broker's process before the broker. It forces pauses and reads from the store, and counts the effects of all variations
 * that the broker can see. If a class or a method is renamed, its count stays 0, which fails the run.
 */
import { appendFileSync } from 'node:fs';
import { register } from 'node:module';
import { isMainThread } from 'node:worker_threads';

const FLUSH_MS = 50;

const options = new URL(import.meta.url).searchParams;
const variations = options.get('variations').split(',');
const counts = new Map();
/** Whether the bytes that a journal is asked for are in its store. A real cache keeps the others too. */
let isStored = false;

function flush() {
  const lines = [...counts].map(([variation, count]) => `${variation} ${count}\n`);
  counts.clear();
  appendFileSync(options.get('effectsFile'), lines.join(''));
}

function count(variation) {
  if (counts.size === 0) setTimeout(flush, FLUSH_MS).unref();
  counts.set(variation, (counts.get(variation) ?? 0) + 1);
}

/** Replaces a method, if the class has it. `replacement` gets the object, the arguments and a function that calls the original. */
function replace(prototype, method, replacement) {
  const original = prototype[method];
  if (original === undefined) return;
  prototype[method] = function (...args) {
    return replacement(this, args, () => original.apply(this, args));
  };
}

function countCalls(prototype, method, variationOf) {
  replace(prototype, method, (self, args, original) => {
    const variation = variationOf(self, args);
    if (variation) count(variation);
    return original();
  });
}

/** Every second check finds a slice spent. The check after a pause must pass, or the work would never go on. */
function forcePauses(prototype) {
  const paused = new WeakSet();
  replace(prototype, 'isSpent', (slice, _args, original) => {
    if (paused.delete(slice)) return original();
    paused.add(slice);
    count('pauses');
    return true;
  });
}

function noteStoredBytes(prototype) {
  /** By journal. Until it starts, it holds only what earlier runs have stored. */
  const committed = new WeakMap();
  replace(prototype, 'start', (journal, [listener], original) => {
    committed.set(journal, journal.position);
    replace(listener, 'committed', (_listener, [below], report) => {
      committed.set(journal, below);
      return report();
    });
    return original();
  });
  for (const method of ['peek', 'read'])
    replace(prototype, method, (journal, [position, length], original) => {
      isStored = position + length <= (committed.get(journal) ?? Infinity);
      try {
        return original();
      } finally {
        isStored = false;
      }
    });
}

function missStoredBytes(prototype, method) {
  replace(prototype, method, (_self, _args, original) => (isStored ? undefined : original()));
}

/** For each variation, what happens to the classes of these names. */
const PATCHES = {
  groups: {
    Channels: (prototype) =>
      countCalls(prototype, 'openKeyedGroup', (_self, [, key]) => /^(ordered|fair)-groups/.exec(key)?.[0]),
  },
  logins: {
    GatedClient(prototype) {
      for (const method of ['may', 'require'])
        countCalls(prototype, method, ({ clientId }) => clientId === options.get('user') && 'logins');
    },
  },
  'storage-quota': {
    Tally: (prototype) =>
      countCalls(prototype, 'add', (_self, [quotas, bytes]) => quotas.length * bytes > 0 && 'storage-quota'),
  },
  'rate-quota': {
    Usage: (prototype) => countCalls(prototype, 'add', (_self, [, rate]) => rate < Infinity && 'rate-quota'),
  },
  tuning: {
    ConnectionPool: (prototype) =>
      countCalls(
        prototype,
        'allowance',
        ({ limitBytes }) => limitBytes === Number(process.env.CONNECTIONS_MEMORY_MAX_BYTES) && 'tuning',
      ),
  },
  'io-threads': { ThreadLink: (prototype) => countCalls(prototype, 'take', () => 'io-threads') },
  pauses: { Slice: forcePauses },
  disk: {
    DiskJournal: noteStoredBytes,
    JetStreamJournal: noteStoredBytes,
    RecentBytes: (prototype) => missStoredBytes(prototype, 'view'),
    Reader(prototype) {
      missStoredBytes(prototype, 'peek');
      countCalls(prototype, 'read', () => isStored && 'disk');
    },
  },
};

if (isMainThread) {
  const patches = Object.assign({}, PATCHES.groups, ...variations.map((one) => PATCHES[one]));
  globalThis[Symbol.for('polymq.vary')] = (name, prototype) => patches[name](prototype);
  process.on('exit', flush);
  register('./module-hooks.mjs', import.meta.url, {
    data: { classes: Object.keys(patches), lowersThresholds: variations.includes('pauses') },
  });
}
