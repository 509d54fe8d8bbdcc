/** The demo's second part: each protocol's own client sends a message, and a route takes it to a client of the next protocol. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Client, Driver } from '../test/connector-rules/drivers/driver.ts';
import { DRIVERS } from '../test/connector-rules/drivers/index.ts';

const STEP_TIMEOUT_MS = 20_000;
const POLL_MS = 20;

interface End {
  readonly driver: Driver;
  readonly client: Client;
  readonly name: string;
}

async function admin<T>(api: string, method: string, path: string, body?: object): Promise<T> {
  const json = body && { headers: { 'content-type': 'application/json' }, body: JSON.stringify(body) };
  const reply = await fetch(`${api}/api/v1/${path}`, { method, ...json });
  const text = await reply.text();
  if (!reply.ok) throw new Error(`${method} ${path} was refused: ${text}`);
  return JSON.parse(text || '{}') as T;
}

const entryOf = ({ driver, name }: End): string => (driver.entryOf ?? driver.channelOf)(name);

/** Throws unless the message arrives with its body and its attribute. */
async function route(api: string, source: End, target: End): Promise<void> {
  const { id } = await admin<{ id: string }>(api, 'POST', 'resources/route', {
    from: entryOf(source),
    to: entryOf(target),
  });
  try {
    const body = JSON.stringify({ from: source.driver.connector });
    await source.client.send(source.name, body, 'red');
    for (let waitedMs = 0; waitedMs < STEP_TIMEOUT_MS; waitedMs += POLL_MS) {
      const received = await target.client.receive(target.name);
      await received?.ack();
      if (received?.body.includes(body) === true && received.attributes['colour'] === 'red') return;
      if (received !== undefined) throw new Error(`another message arrived: ${JSON.stringify(received)}`);
      await sleep(POLL_MS);
    }
    throw new Error('nothing arrived');
  } finally {
    await admin(api, 'DELETE', `resources/route/${encodeURIComponent(id)}`);
  }
}

/** Uses the protocols whose ports are open. Returns whether all routes worked. */
export async function showRoutes(
  api: string,
  prefix: string,
  say: (text?: string) => void,
): Promise<boolean> {
  const { addresses } = (await (await fetch(`${api}/ready`)).json()) as {
    addresses: readonly { name: string; port: number }[];
  };
  const pairs: (readonly [source: End, target: End])[] = [];
  let failures = 0;
  say(
    'A route moves or copies messages to any other protocol, whose SDK gets body and attributes in its own form:',
  );
  say();
  try {
    for (const driver of DRIVERS) {
      const port = addresses.find(({ name }) => name === driver.listener)?.port;
      if (port === undefined) continue;
      const client = await driver.connect({ port });
      const endOf = (side: string): End => ({ driver, client, name: `${prefix}-${side}${pairs.length}` });
      const pair = [endOf('from'), endOf('to')] as const;
      pairs.push(pair);
      for (const { name } of pair) await client.create(name);
    }
    for (const [i, [source]] of pairs.entries()) {
      const [, target] = pairs[(i + 1) % pairs.length] as readonly [End, End];
      const problem = await route(api, source, target).then(() => undefined, String);
      if (problem !== undefined) failures++;
      say(`  ${source.driver.name.padEnd(24)} -> ${target.driver.name.padEnd(24)} ${problem ?? 'arrived'}`);
    }
  } finally {
    for (const pair of pairs) {
      for (const { client, name } of pair) await client.remove(name).catch(() => undefined);
      await pair[0].client.close();
    }
  }
  say();
  say(failures === 0 ? `All ${pairs.length} routes work.` : 'Not all routes work: see above.');
  return failures === 0;
}
