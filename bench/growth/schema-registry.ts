// Compares the schema registry's CPU time for a request with 100 subjects and with 10,000. It fails if a request costs more than twice as much.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { BrokerProcess } from './broker-process.ts';
import { Client, each } from './client.ts';

const SIZES = [100, 10_000] as const;
const RATIO_MAX = 2;
/** Each round adds this many subjects, and deletes them again. */
const ROUND_REQUESTS = 100;
const ROUNDS = 10;

const bodyOf = (name: string): Record<string, string> => ({
  schema: JSON.stringify({
    type: 'record',
    name: 'Order',
    doc: name,
    fields: [{ name: 'id', type: 'string' }],
  }),
});
const register = (client: Client, name: string): Promise<unknown> =>
  client.json('schemaRegistry', `POST /subjects/${name}/versions`, bodyOf(name));

/** `n` is the number of an existing subject, and `name` is free. */
const REQUESTS: Readonly<Record<string, (client: Client, n: number, name: string) => Promise<unknown>>> = {
  'look up by id': (client, n) => client.json('schemaRegistry', `GET /schemas/ids/${n + 1}`),
  'look up the latest': (client, n) => client.json('schemaRegistry', `GET /subjects/r-${n}/versions/latest`),
  'look up by content': (client, n) =>
    client.json('schemaRegistry', `POST /subjects/r-${n}`, bodyOf(`r-${n}`)),
  'register a new schema': (client, _n, name) => register(client, name),
};

/** The median CPU time of each request, in microseconds. */
async function measure(size: number): Promise<Map<string, number>> {
  const client = new Client((await broker.ask({ open: mkdtempSync(join(folder, 'store-')) })).ports);
  const samples = new Map<string, number[]>();
  try {
    await each(register, 1)(client, size);
    for (let round = 0; round < ROUNDS; round++) {
      const names = Array.from({ length: ROUND_REQUESTS }, (_, index) => `new-${round}-${index}`);
      for (const [label, request] of Object.entries(REQUESTS)) {
        const before = await broker.ask();
        for (const [index, name] of names.entries())
          await request(client, ((round * ROUND_REQUESTS + index) * 7919) % size, name);
        samples.set(label, [
          ...(samples.get(label) ?? []),
          (((await broker.ask()).cpuMs - before.cpuMs) * 1000) / ROUND_REQUESTS,
        ]);
      }
      for (const name of names)
        for (const query of ['', '?permanent=true'])
          await client.json('schemaRegistry', `DELETE /subjects/${name}${query}`);
    }
  } finally {
    client.close();
  }
  return new Map([...samples].map(([label, all]) => [label, all.sort((a, b) => a - b)[ROUNDS / 2] ?? 0]));
}

const folder = mkdtempSync(join(tmpdir(), 'polymq-registry-'));
const broker = new BrokerProcess();
try {
  // The large size comes first, so that the JIT compiler's warm-up does not make the small one look expensive.
  const large = await measure(SIZES[1]);
  const small = await measure(SIZES[0]);
  console.log(
    'request'.padEnd(24) +
      [...SIZES.map((size) => `CPU µs at ${size}`), 'ratio'].map((cell) => cell.padStart(18)).join(''),
  );
  for (const [label, smallCost] of small) {
    const largeCost = large.get(label) ?? 0;
    const cells = [smallCost.toFixed(0), largeCost.toFixed(0), (largeCost / smallCost).toFixed(2)];
    console.log(label.padEnd(24) + cells.map((cell) => cell.padStart(18)).join(''));
    if (largeCost > smallCost * RATIO_MAX) process.exitCode = 1;
  }
} finally {
  await broker.stop();
  rmSync(folder, { recursive: true, force: true });
}
