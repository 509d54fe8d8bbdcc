import { describe, expect, it, onTestFinished } from 'vitest';
import { startServer, urlOf } from '../../../../../test/support/broker/server.ts';
import { readDefinitions } from './definitions-file.ts';

const read = (text: string) => readDefinitions(Buffer.from(text));

describe('a RabbitMQ definitions file', () => {
  it('is imported with a byte order mark, quoted numbers and enumerations in any case', async () => {
    const amqp = { managementEnable: true, managementPort: 0 };
    const server = await startServer({ connectors: ['amqp'], config: { connectors: { amqp } } });
    onTestFinished(() => server.stop(0));
    const url = `${urlOf(server, 'amqp-management')}/api/definitions`;
    const file = {
      vhosts: ['/'],
      queues: [{ name: 'größe', vhost: '/', durable: 'Yes', arguments: { 'x-message-ttl': '60' } }],
      exchanges: [{ name: 'e', vhost: '/', type: 'Topic' }],
      bindings: [
        { source: 'e', vhost: '/', destination: 'größe', destination_type: 'Queue', routing_key: 1 },
      ],
    };
    const body = `\ufeff${JSON.stringify(file)}\r\n`;
    expect((await fetch(url, { method: 'POST', body })).status).toBe(204);
    expect(await (await fetch(url)).json()).toMatchObject({
      queues: [{ name: 'größe', durable: true, arguments: { 'x-message-ttl': 60 } }],
      exchanges: [{ type: 'topic' }],
      bindings: [{ destination_type: 'queue', routing_key: '1' }],
    });
    const utf16 = await fetch(url, { method: 'POST', body: Buffer.from(body, 'utf16le') });
    expect([utf16.status, await utf16.text()]).toEqual([400, expect.stringContaining('Save it as UTF-8')]);
    const empty = await fetch(url, { method: 'POST', body: '' });
    expect([empty.status, await empty.text()]).toEqual([400, expect.stringContaining('the file is empty')]);
  });

  it('keeps every $ as it is', () => {
    const file = {
      permissions: [{ user: '${PATH}', vhost: '/', configure: '^$', write: '$${a}', read: '.*' }],
    };
    expect(read(JSON.stringify(file))).toEqual({ values: file, warnings: [] });
  });

  it('warns about misspelt keys', () => {
    expect(read('{"queues": [], "exchnages": []}').warnings).toEqual([
      'exchnages: unknown key. Did you mean exchanges?',
    ]);
  });

  it.each([
    ['{\n"queues": []\n"users": []}', /line 3: not valid JSON: expected a comma/],
    ['{"queus": []}', /Did you mean queues\?/],
    ['[]', /expected a JSON object/],
    ['connectors:\n  amqp: {}\n', /looks like a Polymq configuration file/],
  ])('%j is refused with the cause', (text, message) => {
    expect(() => read(text)).toThrow(message);
  });
});
