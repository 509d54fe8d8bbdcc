import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { expect, it, onTestFinished } from 'vitest';
import { spawnBroker, type BrokerProcess } from '../../support/broker/process.ts';
import { RawMqtt } from '../../support/protocol-helpers/mqtt-wire.ts';
import { temporaryFolder } from '../../support/harness/folder.ts';

// The tests run only on Linux, because they count on `ulimit -n` and on how Linux refuses a connection without a descriptor.
const FILES_MAX = 200;

async function start(): Promise<BrokerProcess> {
  const folder = temporaryFolder();
  const broker = await spawnBroker({
    folder: folder.path,
    wrapper: ['sh', '-c', `ulimit -n ${FILES_MAX} && exec "$@"`, 'sh'],
  });
  onTestFinished(() => broker.kill().then(() => folder.remove()));
  return broker;
}

async function useUpDescriptors(port: number): Promise<Socket[]> {
  const idle = Array.from({ length: FILES_MAX }, () =>
    connect(port, '127.0.0.1').on('error', () => undefined),
  );
  onTestFinished(() => idle.forEach((socket) => socket.destroy()));
  // Node closes a connection for which it has no descriptor.
  await expect.poll(() => idle.some((socket) => socket.resume().destroyed)).toBe(true);
  return idle;
}

it.skipIf(process.platform !== 'linux')(
  'reports its memory and goes on while it has no file descriptor left',
  async () => {
    const broker = await start();
    const port = broker.port('api');
    const scraper = connect(port, '127.0.0.1').setEncoding('utf8');
    const scrape = async (): Promise<string> => {
      let text = '';
      scraper.write('GET /metrics HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n');
      const isWhole = (): boolean =>
        Buffer.byteLength(text.split('\r\n\r\n')[1] ?? '') >=
        Number(/content-length: (\d+)/i.exec(text)?.[1]);
      const add = (chunk: string): void => void (text += chunk);
      scraper.on('data', add);
      while (!isWhole()) await once(scraper, 'data');
      scraper.off('data', add);
      return text;
    };
    await scrape();
    onTestFinished(() => void scraper.destroy());
    await useUpDescriptors(port);
    expect(await scrape()).toMatch(/^polymq_process_memory_bytes\{kind="rss"\} [1-9]/m);
  },
);

it.skipIf(process.platform !== 'linux')(
  'serves a protocol whose first client came while it had no file descriptor left',
  async () => {
    const broker = await start();
    const idle = await useUpDescriptors(broker.port('api'));
    const port = broker.port('mqtt');
    // This frees one descriptor for the connection, and none for the protocol's code.
    idle[0]!.destroy();
    const hasFailedToLoad = async (): Promise<boolean> => {
      await RawMqtt.open(port).catch(() => undefined);
      return broker.lines.some(({ message }) => message === "Failed to load the protocol's code");
    };
    await expect.poll(hasFailedToLoad).toBe(true);
    for (const socket of idle) socket.destroy();
    await expect.poll(async () => (await RawMqtt.open(port)).connack).toMatchObject({ reasonCode: 0 });
    expect((await fetch(`http://127.0.0.1:${broker.port('api')}/ready`)).status).toBe(200);
  },
);

it.skipIf(process.platform !== 'linux')(
  'serves the admin API after its first request came while it had no file descriptor left',
  async () => {
    const broker = await start();
    const url = `http://127.0.0.1:${broker.port('api')}/api/v1/queues`;
    const idle = await useUpDescriptors(broker.port('api'));
    const statusOf = (): Promise<number | undefined> =>
      fetch(url).then(
        ({ status }) => status,
        () => undefined,
      );
    idle[0]!.destroy();
    const hasFailedToLoad = async (): Promise<boolean> => {
      await statusOf();
      return broker.lines.some(({ message }) => message === 'Failed to load an HTTP API');
    };
    await expect.poll(hasFailedToLoad).toBe(true);
    for (const socket of idle) socket.destroy();
    await expect.poll(statusOf).toBe(200);
  },
);
