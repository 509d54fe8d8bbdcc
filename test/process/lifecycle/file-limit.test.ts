import { once } from 'node:events';
import { connect } from 'node:net';
import { expect, it, onTestFinished } from 'vitest';
import { spawnBroker } from '../../support/broker/process.js';
import { temporaryFolder } from '../../support/harness/folder.js';

const FILES_MAX = 200;

it.skipIf(process.platform !== 'linux')(
  'reports its memory and goes on while it has no file descriptor left',
  async () => {
    const folder = temporaryFolder();
    const broker = await spawnBroker({
      folder: folder.path,
      wrapper: ['sh', '-c', `ulimit -n ${FILES_MAX} && exec "$@"`, 'sh'],
    });
    onTestFinished(() => broker.kill().then(() => folder.remove()));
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
    const idle = Array.from({ length: FILES_MAX }, () =>
      connect(port, '127.0.0.1').on('error', () => undefined),
    );
    onTestFinished(() => [scraper, ...idle].forEach((socket) => socket.destroy()));
    // Node closes a connection for which it has no descriptor.
    await expect.poll(() => idle.some((socket) => socket.resume().destroyed)).toBe(true);
    expect(await scrape()).toMatch(/^polymq_process_memory_bytes\{kind="rss"\} [1-9]/m);
  },
);
