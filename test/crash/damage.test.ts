import { spawnSync } from 'node:child_process';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { native } from '../support/uniform-clients/native.ts';
import { Probe } from '../support/workload/probe.ts';
import { temporaryFolder } from '../support/harness/folder.ts';
import { programArguments, spawnBroker, type BrokerProcess } from '../support/broker/process.ts';

const MESSAGES = 300;

describe('a store that was damaged while the broker was down', () => {
  let folder: ReturnType<typeof temporaryFolder>;
  let store = '';
  let probe: Probe;
  let broker: BrokerProcess | undefined;

  beforeEach(async () => {
    folder = temporaryFolder();
    store = join(folder.path, 'store');
    const filled = await spawnBroker({ folder: store });
    probe = new Probe(native);
    await probe.connect(filled);
    // The sends are sequential, so that each is its own entry, in this order.
    for (let i = 0; i < MESSAGES; i++) await probe.send();
    await filled.kill();
  });

  afterEach(async () => {
    probe.cut();
    await broker?.kill();
    folder.remove();
  });

  it('starts with a torn end: the entry that was cut off is gone, all others are there', async () => {
    const { path, bytes, end } = newestSegment(store);
    bytes.fill(0, end - 300);
    writeFileSync(path, bytes);
    broker = await spawnBroker({ folder: store });
    await probe.connect(broker);
    const sequences = await drain(probe);
    expect(sequences).toEqual(Array.from({ length: sequences.length }, (_, index) => index));
    expect(sequences.length).toBeGreaterThanOrEqual(MESSAGES - 2);
    expect(sequences.length).toBeLessThan(MESSAGES);
    expect(JSON.stringify(broker.lines)).toContain('torn');
  });

  it('refuses to start with a flipped bit in the middle, names the repair, and starts after it', async () => {
    const { path, bytes, end } = newestSegment(store);
    const at = Math.floor(end / 2);
    bytes[at] = (bytes[at] ?? 0) ^ 0x10;
    writeFileSync(path, bytes);

    const refusal = await spawnBroker({ folder: store }).then(
      () => 'it started',
      (error: unknown) => String(error),
    );
    expect(refusal).toContain('polymq store repair');
    expect(refusal).toContain(store);

    expect(polymq('store', 'verify', store)).toMatchObject({
      ok: false,
      output: expect.stringContaining('DAMAGE'),
    });
    const plan = polymq('store', 'repair', store);
    expect(plan.output).toMatch(/would drop \d+ bytes/);
    const still = await spawnBroker({ folder: store }).then(
      () => 'it started',
      (error: unknown) => String(error),
    );
    expect(still, 'a repair without --apply changes nothing').toContain('polymq store repair');

    expect(polymq('store', 'repair', '--apply', store)).toMatchObject({ ok: true });
    broker = await spawnBroker({ folder: store });
    await probe.connect(broker);
    const sequences = await drain(probe);
    // The messages before the damage are there, in order. The plan listed what was dropped.
    expect(sequences.length).toBeGreaterThan(MESSAGES / 4);
    expect(sequences).toEqual([...new Set(sequences)].sort((a, b) => a - b));
    expect(sequences[0]).toBe(0);

    await probe.send();
    expect(await drain(probe)).toEqual([MESSAGES]);
  });
});

function polymq(...args: readonly string[]): { readonly ok: boolean; readonly output: string } {
  const run = spawnSync(process.execPath, [...programArguments(), ...args], { encoding: 'utf8' });
  return { ok: run.status === 0, output: run.stdout + run.stderr };
}

async function drain(probe: Probe): Promise<readonly number[]> {
  const numbers = await probe.receive(MESSAGES);
  return numbers.length === 0 ? [] : [...numbers, ...(await drain(probe))];
}

/** Finds the segment with the last entries, and where its used bytes end. A segment is zero-filled beyond them. */
function newestSegment(store: string): {
  readonly path: string;
  readonly bytes: Buffer;
  readonly end: number;
} {
  const names = readdirSync(store).filter((name) => name.endsWith('.seg') || name.startsWith('segment'));
  const found = names.map((name) => {
    const path = join(store, name);
    const bytes = readFileSync(path);
    let end = bytes.length;
    while (end > 0 && bytes[end - 1] === 0) end--;
    return { path, bytes, end };
  });
  const newest = found.filter(({ end }) => end > 10_000).at(-1);
  if (newest === undefined) throw new Error(`no segment with entries among ${readdirSync(store).join(', ')}`);
  return newest;
}
