import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { startKit } from '../../test-kit/rig.ts';
import { runCli } from '../../../support/broker/cli.ts';
import { urlOf, useServer } from '../../../support/broker/server.ts';
import { temporaryFolder } from '../../../support/harness/folder.ts';

const server = useServer({
  connectors: ['amqp'],
  alone: true,
  config: { connectors: { amqp: { managementEnable: true, managementPort: 0 } } },
});
const TABLE =
  '{"id":1234567890123456789,"round":1000000000000000000,"list":[-1234567890123456789],"text":"1234567890123456789"}';
const named = (name: string) => `{"name":"${name}","vhost":"/","arguments":${TABLE}}`;
const binding = (name: string) =>
  `{"source":"amq.headers","vhost":"/","destination":"${name}","arguments":${TABLE}}`;
const definitions = (name: string) =>
  `{"queues":[${named(name)}],"exchanges":[${named(name).replace('{', '{"type":"direct",')}],"bindings":[${binding(name).replace('{', '{"destination_type":"queue",')}]}`;
const resources = (name: string) =>
  Object.entries({ 'amqp-queue': named(name), 'amqp-exchange': named(name), 'amqp-binding': binding(name) });

function fileWith(text: string, name = 'file.json'): string {
  const folder = temporaryFolder();
  onTestFinished(() => folder.remove());
  writeFileSync(join(folder.path, name), text);
  return join(folder.path, name);
}

async function manage(path: string, body?: string, port = server().address('amqp-management').port) {
  const headers = { authorization: `Basic ${btoa('guest:guest')}` };
  const content = body !== undefined && { method: 'POST', body };
  return (await fetch(`http://127.0.0.1:${port}/api/${path}`, { headers, ...content })).text();
}

async function expectExact(name: string, port?: number): Promise<void> {
  const message = `{"routing_key":"","payload":"matched","properties":{"headers":${TABLE}}}`;
  await manage('exchanges/%2F/amq.headers/publish', message, port);
  const get = '{"count":1,"ackmode":"ack_requeue_false","encoding":"auto"}';
  expect(await manage(`queues/%2F/${name}/get`, get, port)).toContain('matched');
  const exported = (await manage('definitions', undefined, port)).matchAll(
    new RegExp(`:"${name}",[^{]*({.*?})`, 'g'),
  );
  expect(Array.from(exported, ([, table]) => table)).toEqual([TABLE, TABLE, TABLE]);
}

describe('integers of 64 bits in AMQP arguments stay exact', () => {
  it('in the admin API', async () => {
    const headers = { 'content-type': 'application/json' };
    for (const [kind, body] of resources('api'))
      await fetch(`${urlOf(server(), 'api')}/api/v1/resources/${kind}`, { method: 'POST', headers, body });
    await expectExact('api');
  });

  it('in the command line', async () => {
    for (const [kind, body] of resources('cli'))
      expect(await runCli(server(), ['resources', 'create', kind, '--file', fileWith(body)])).toMatchObject({
        code: 0,
        error: '',
      });
    await expectExact('cli');
  });

  it('in a file of the command line that has comments and a trailing comma', async () => {
    const create = (kind: string, text: string) =>
      runCli(server(), ['resources', 'create', kind, '--file', fileWith(text)]);
    for (const [kind, body] of resources('edited'))
      expect(await create(kind, `// Since 2024\r\n${body.slice(0, -1)},}`)).toMatchObject({
        code: 0,
        error: '',
      });
    await expectExact('edited');
    expect((await create('amqp-queue', '{\n"name" "a"}')).error).toContain('file.json:2: not valid JSON');
  });

  it('in uploaded definitions', async () => {
    expect(await manage('definitions', definitions('upload'))).toBe('');
    await expectExact('upload');
  });

  it('in polymq import and the configuration file', async () => {
    const { out } = await runCli(server(), ['import', fileWith(definitions('file'))]);
    const { ports } = await startKit(
      fileWith(`${out}    inlineDefinitions: [${definitions('inline')}]\n`, 'polymq.yaml'),
    );
    for (const name of ['file', 'inline']) await expectExact(name, ports['amqp-management']);
  });

  it('in an import from Terraform', async () => {
    const queue = `resource "rabbitmq_queue" "q" {\nname = "q"\nsettings {\narguments_json = ${JSON.stringify(TABLE)}\n}\n}\n`;
    expect((await runCli(server(), ['import', fileWith(queue, 'main.tf')])).out).toContain(
      'id: 1234567890123456789',
    );
  });
});
