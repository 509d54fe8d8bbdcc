import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { temporaryFolder } from '../support/harness/folder.ts';
import { spawnBroker, type BrokerProcess } from '../support/broker/process.ts';

/** Makes the holder of the lock look like a process on the other side of a virtual machine's shared folder. */
function moveHolderToAnotherMachine(store: string): void {
  const path = join(
    store,
    readdirSync(store).find((name) => /^lock-\d+$/.test(name))!,
  );
  const holder = JSON.parse(readFileSync(path, 'utf8')) as object;
  writeFileSync(path, JSON.stringify({ ...holder, boot: 'another machine', socket: 'unreachable' }));
}

async function call(broker: BrokerProcess, path: string, body?: object): Promise<string> {
  const post = {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify(body),
  };
  const answer = await fetch(`http://127.0.0.1:${broker.port('api')}/api/v1/queues/${path}`, body && post);
  return answer.text();
}

const send = (broker: BrokerProcess, body: string): Promise<boolean> =>
  call(broker, 'orders/messages', { messages: [{ body }] }).then(
    (text) => text.includes('"sequence"'),
    () => false,
  );

it('two machines that share a store never both confirm a message', async () => {
  const store = temporaryFolder();
  onTestFinished(() => store.remove());
  const start = async (): Promise<BrokerProcess> => {
    const broker = await spawnBroker({ folder: store.path, args: [] });
    onTestFinished(async () => {
      await broker.kill();
    });
    return broker;
  };
  const first = await start();
  expect(await send(first, 'before')).toBe(true);
  moveHolderToAnotherMachine(store.path);
  await expect(start()).rejects.toThrow(`is in use by process ${first.pid}`);

  process.kill(first.pid, 'SIGSTOP');
  const late = send(first, 'late');
  const second = await start();
  expect(await send(second, 'after')).toBe(true);
  process.kill(first.pid, 'SIGCONT');
  expect(await late).toBe(false);
  expect((await first.exited).code).toBe(1);
  expect(first.errorOutput()).toContain('was taken over by another process');

  await second.kill();
  expect(JSON.parse(await call(await start(), 'orders'))).toMatchObject({ ready: 2 });
});
