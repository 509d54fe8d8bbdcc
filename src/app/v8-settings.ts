import { getHeapSpaceStatistics, setFlagsFromString } from 'node:v8';
import { withinMemory } from './memory-limit.js';

/*
 * What V8 is told before anything large is loaded; imported first.
 *
 * It doubles the young generation whenever much of it survives a collection, and what a program loads survives: it would be as
 * large after the start as it should be under load, and stay so while nobody does anything.
 */
setFlagsFromString('--semi-space-growth-factor=1');

/*
 * Where most of what one line of code made survived a collection, V8 makes it in the old generation from then on. In a broker that is any
 * line that ran while the disk stalled, and its dead objects then keep every message they point to (ADR-0020).
 */
setFlagsFromString('--no-allocation-site-pretenuring');

/**
 * How many bytes of bytecode a function runs before Node.js 20 thinks of compiling it for speed; by itself that waits seven times as long. A
 * broker that got some hundred messages a second spent its first minutes in the interpreter, at half as much time again for each. Newer
 * lines count calls instead, and are quick by themselves.
 */
const OPTIMIZE_AFTER_BYTES = 10_000;
const FIRST_THAT_COUNTS_CALLS = 12;

/**
 * What the old generation may grow by at least before all of the heap is collected. V8 counts buffers against that, young ones too, and
 * gives a heap as small as a broker's a few MiB: under load it then collected everything several times a second.
 */
const HEADROOM_BYTES = withinMemory(96 << 20, 1 / 8);

/** Hears of each collection of the whole heap: no other finds what is registered here. */
const collections = new FinalizationRegistry<undefined>(keepHeadroom);

/** V8 takes it as a share of what survived only. A heap that is larger than the headroom is left to V8. */
function keepHeadroom(): void {
  const old = getHeapSpaceStatistics().filter((space) => !space.space_name.startsWith('new_'));
  const bytes = old.reduce((sum, space) => sum + space.space_used_size, 0);
  const percent = bytes < HEADROOM_BYTES ? Math.ceil((100 * HEADROOM_BYTES) / bytes) : 0;
  setFlagsFromString(`--heap-growing-percent=${percent}`);
  collections.register({}, undefined);
}

/**
 * V8's compilers take the module loader and the settings for hot code, and keep 10 MiB for work that is done once. They rest while a broker
 * is loaded, and no longer: the recovery of its store needs them.
 */
export function setCompilers(state: 'on' | 'off'): void {
  setFlagsFromString(state === 'on' ? '--turbofan --sparkplug' : '--no-turbofan --no-sparkplug');
}

let grows = false;

/** The broker serves: from now on the heap grows as it is used, and what runs often is soon compiled. */
export function growWithUse(): void {
  if (grows) return;
  grows = true;
  setFlagsFromString('--semi-space-growth-factor=2');
  if (Number.parseInt(process.versions.v8, 10) < FIRST_THAT_COUNTS_CALLS)
    setFlagsFromString(`--interrupt-budget=${OPTIMIZE_AFTER_BYTES}`);
  keepHeadroom();
}
