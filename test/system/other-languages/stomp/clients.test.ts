import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { chromium } from 'playwright-core';
import { describe, expect, it, onTestFinished } from 'vitest';
import { channelName } from '../../../../src/core/channel-name.ts';
import { useServer } from '../../../support/broker/server.ts';
import { javaWithSpring, program, pythonWith } from '../../../support/harness/foreign.ts';
import { SPRING_JARS } from '../../../support/harness/sdks.ts';

const run = promisify(execFile);
const [python, java, browserPath] = [pythonWith('stomp'), javaWithSpring(), program('chromium')];
const STOMPJS = join(import.meta.dirname, '../../../../node_modules/@stomp/stompjs/bundles/stomp.umd.js');

const server = useServer({
  connectors: ['amqp'],
  config: {
    connectors: { stomp: { enable: true }, amqp: { users: [{ name: 'guest', password: 'guest' }] } },
  },
});
const portOf = (listener: string): string => String(server().address(listener).port);
const statsOf = (queue: string) => server().broker.queueStats(channelName(`amqp.default.${queue}`));

describe('STOMP clients', () => {
  it.skipIf(python === undefined)(
    'stomp.py settles, commits, subscribes durably and asks in each version',
    async () => {
      const { stdout } = await run(python ?? '', [join(import.meta.dirname, 'scenario.py'), portOf('stomp')]);
      const common = {
        first: [[0, 255], '12:30'],
        committed: 'next',
        durable: 'while away',
        reply: 'answer',
      };
      const newer = { ...common, redelivered: 'true' };
      expect(JSON.parse(stdout)).toEqual({ '1.0': common, '1.1': newer, '1.2': newer });
    },
  );

  it.skipIf(java === undefined)("Spring's broker relay connects a session to the application", async () => {
    const source = join(SPRING_JARS.project, 'Relay.java');
    const flags = ['-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC', '-Dfile.encoding=UTF-8'];
    const { stdout } = await run(java ?? '', [
      ...flags,
      '-cp',
      join(SPRING_JARS.jars, '*'),
      source,
      portOf('stomp'),
    ]);
    expect(stdout.split('\n').filter((line) => /^[A-Z]+ /.test(line))).toEqual([
      'CONNECTED 1.2',
      'RECEIPT prices',
      'MESSAGE /topic/price.gold 42 €',
      'RECEIPT errors',
      'MESSAGE errors sold out',
      'RECEIPT bye',
    ]);
    await expect.poll(() => statsOf('errors-userbrowser')).toMatchObject({ ready: 0, inFlight: 0 });
  });

  it.skipIf(browserPath === undefined)(
    'stompjs works in Chromium, except on the page of another site',
    async () => {
      const html = `<!doctype html><meta charset="utf-8"><script>${readFileSync(STOMPJS, 'utf8')}</script>`;
      const site = createServer((_, response) => response.setHeader('content-type', 'text/html').end(html));
      await once(site.listen(0, '127.0.0.1'), 'listening');
      const rules = 'MAP other.test 127.0.0.1, MAP * ~NOTFOUND, EXCLUDE 127.0.0.1';
      const args = ['--no-sandbox', '--no-proxy-server', `--host-resolver-rules=${rules}`];
      const browser = await chromium.launch({ executablePath: browserPath ?? '', args });
      onTestFinished(async () => {
        await browser.close();
        site.close();
      });
      const page = await browser.newPage();
      const script = `new Promise((resolve) => {
      const client = new StompJs.Client({ brokerURL: 'ws://127.0.0.1:${portOf('stomp-websocket')}/ws', reconnectDelay: 0 });
      const seen = [];
      client.onWebSocketClose = () => resolve(seen);
      client.onConnect = () => {
        client.subscribe('/queue/page', (message) => {
          seen.push(message.headers.kind === 'a:b' ? message.body : [...message.binaryBody]);
          message.ack();
          if (seen.length === 2) client.deactivate();
        }, { ack: 'client' });
        const transaction = client.begin();
        client.publish({ destination: '/queue/page', body: 'grüße', headers: { kind: 'a:b', transaction: transaction.id } });
        client.publish({ destination: '/queue/page', binaryBody: new Uint8Array([0, 255]) });
        transaction.commit();
      };
      client.activate();
    })`;
      const seenOn = async (host: string): Promise<unknown> => {
        await page.goto(`http://${host}:${(site.address() as AddressInfo).port}/`);
        return page.evaluate(script);
      };
      expect(await seenOn('other.test')).toEqual([]);
      expect(statsOf('page')).toBeUndefined();
      expect(await seenOn('127.0.0.1')).toEqual([[0, 255], 'grüße']);
      await expect.poll(() => statsOf('page')).toMatchObject({ ready: 0, inFlight: 0 });
    },
  );
});
