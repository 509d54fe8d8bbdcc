import { SNSClient } from '@aws-sdk/client-sns';
import { createServer, type Server } from 'node:https';
import type { AddressInfo } from 'node:net';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, expect, it } from 'vitest';
import { TestAuthority } from '../../support/harness/certificates.ts';
import { temporaryFolder } from '../../support/harness/folder.ts';
import { spawnBroker } from '../../support/broker/process.ts';
import { CREDENTIALS } from './aws-server.ts';
import { Topics } from './sns-rig.ts';

const ends: (() => unknown)[] = [];
afterEach(async () => {
  for (const end of ends.splice(0).toReversed()) await end();
});

/** Starts an HTTPS endpoint, which passes each posted document to `took`. */
async function secureHook(
  authority: TestAuthority,
  took: (document: Record<string, string>) => void,
): Promise<string> {
  const { certificate, key } = await authority.server();
  const server: Server = createServer({ cert: certificate, key }, (request, response) => {
    let body = '';
    request.setEncoding('utf8').on('data', (text: string) => (body += text));
    request.on('end', () => {
      response.end();
      took(JSON.parse(body) as Record<string, string>);
    });
  });
  await new Promise<void>((resolve) => server.listen(0, 'localhost', resolve));
  ends.push(() => {
    server.closeAllConnections();
    server.close();
  });
  return `https://localhost:${(server.address() as AddressInfo).port}/in`;
}

it('https endpoints get confirmations and notifications when their certificate is trusted, and nothing otherwise', async () => {
  const folder = temporaryFolder();
  ends.push(() => folder.remove());
  const [trusted, stranger] = [await TestAuthority.create(), await TestAuthority.create('stranger')];
  const authorities = join(folder.path, 'authorities.pem');
  writeFileSync(authorities, trusted.certificate);
  const broker = await spawnBroker({
    folder: join(folder.path, 'store'),
    environment: { NODE_EXTRA_CA_CERTS: authorities },
  });
  ends.push(() => broker.kill());
  const endpoint = `http://127.0.0.1:${broker.port('aws')}`;
  const sns = new SNSClient({ endpoint, region: 'r', credentials: { ...CREDENTIALS } });
  ends.push(() => sns.destroy());
  const topics = new Topics({ sns });
  const topic = await topics.create();

  const strange: unknown[] = [];
  await topics.subscribe(topic, await secureHook(stranger, (document) => strange.push(document)));
  const documents: Record<string, string>[] = [];
  let wake = (): void => undefined;
  const url = await secureHook(trusted, (document) => {
    documents.push(document);
    wake();
  });
  const nth = async (count: number): Promise<Record<string, string> | undefined> => {
    while (documents.length < count) await new Promise<void>((resolve) => (wake = resolve));
    return documents[count - 1];
  };
  await topics.subscribe(topic, url);
  const { SubscribeURL = '' } = (await nth(1)) ?? {};
  expect((await fetch(SubscribeURL)).status).toBe(200);
  const sent = await topics.publish(topic, 'over TLS');
  expect(await nth(2)).toMatchObject({ Message: 'over TLS', MessageId: sent.MessageId });
  expect(strange).toEqual([]);
});
