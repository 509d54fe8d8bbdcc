import { spawn } from 'node:child_process';
import { existsSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { startAmqpServer } from '../../../clients/amqp/amqp-server.ts';
import { temporaryFolder } from '../../../support/harness/folder.ts';
import { pythonWith } from '../../../support/harness/foreign.ts';

const ADMIN = (() => {
  const plugins = '/usr/lib/rabbitmq/lib';
  if (!existsSync(plugins)) return undefined;
  for (const version of readdirSync(plugins)) {
    for (const plugin of readdirSync(join(plugins, version, 'plugins'))) {
      const path = join(plugins, version, 'plugins', plugin, 'priv/www/cli/rabbitmqadmin');
      if (plugin.startsWith('rabbitmq_management-') && existsSync(path)) return path;
    }
  }
  return undefined;
})();

describe.skipIf(ADMIN === undefined)("RabbitMQ's own rabbitmqadmin", () => {
  it('works as with RabbitMQ', async () => {
    const server = await startAmqpServer({ config: { managementEnable: true, managementPort: 0 } });
    const folder = temporaryFolder();
    const file = join(folder.path, 'definitions.json');
    const port = String(server.ports.get('amqp-management'));
    const admin = async (...args: readonly string[]): Promise<string> => {
      const child = spawn(pythonWith('json') ?? 'python3', [ADMIN ?? '', '-P', port, ...args]);
      let output = '';
      for (const stream of [child.stdout, child.stderr])
        stream.on('data', (chunk: Buffer) => (output += chunk.toString()));
      await new Promise((resolve) => child.once('close', resolve));
      return output.trim();
    };
    expect(await admin('declare', 'queue', 'name=a', 'durable=true')).toBe('queue declared');
    expect(await admin('declare', 'exchange', 'name=x', 'type=fanout')).toBe('exchange declared');
    expect(await admin('declare', 'binding', 'source=x', 'destination=a')).toBe('binding declared');
    expect(await admin('publish', 'exchange=x', 'routing_key=', 'payload=hello')).toBe('Message published');
    expect(await admin('-f', 'tsv', 'list', 'queues', 'name', 'messages')).toBe('name\tmessages\na\t1');
    expect(await admin('-f', 'raw_json', 'get', 'queue=a', 'ackmode=ack_requeue_false')).toContain(
      '"payload":"hello"',
    );
    const policy = ['name=p', 'pattern=^a$', 'definition={"max-length":1}', 'priority=1', 'apply-to=queues'];
    expect(await admin('declare', 'policy', ...policy)).toBe('policy declared');
    expect(await admin('-f', 'tsv', 'list', 'queues', 'name', 'policy')).toBe('name\tpolicy\na\tp');
    expect(await admin('-f', 'tsv', 'list', 'policies', 'name', 'priority')).toBe('name\tpriority\np\t1');
    expect(await admin('export', file)).toContain('Exported definitions');
    expect(await admin('delete', 'policy', 'name=p')).toBe('policy deleted');
    expect(await admin('delete', 'queue', 'name=a')).toBe('queue deleted');
    const invoices = { name: 'invoices', vhost: 'shop', durable: true, auto_delete: false, arguments: {} };
    writeFileSync(file, JSON.stringify({ vhosts: [{ name: 'shop' }], queues: [invoices] }));
    expect(await admin('import', file)).toContain('Uploaded definitions');
    expect(await admin('-f', 'tsv', '-V', 'shop', 'list', 'queues', 'vhost', 'name')).toBe(
      'vhost\tname\nshop\tinvoices',
    );
    folder.remove();
    await server.stop();
  });
});
