import { execFile, spawnSync } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { SingleNodeRoot } from '../../../src/app/single-node-root.ts';
import { startHostedBroker } from '../../../src/app/testing/hosted-broker.ts';
import { programArguments } from '../../support/broker/process.ts';
import { folderWith } from '../../support/broker/dev.ts';
import { freePort } from '../../support/harness/free-port.ts';
import { launch } from './launch.ts';

const UNSHARE = ['--net', '--map-root-user', 'sh', '-c', 'ip link set lo up && exec "$@"', 'sh'];
const hasNamespaces = spawnSync('unshare', [...UNSHARE, 'true']).status === 0;

/** Runs Node.js in a network namespace of its own, where every port is free. */
function isolated(...args: readonly string[]): Promise<{ code: unknown; out: string; error: string }> {
  return new Promise((resolve) => {
    execFile('unshare', [...UNSHARE, process.execPath, ...args], (failure, out, error) =>
      resolve({ code: failure?.code ?? 0, out, error }),
    );
  });
}

const exec = (...flags: string[]) => [...programArguments(), 'exec', '--standard-ports', ...flags, '--'];

describe.runIf(hasNamespaces)('polymq exec --standard-ports', () => {
  it("opens each protocol's usual port, and leaves 8080 and 8081 to the application", async () => {
    const source = `for (const port of [1883, 4566, 5300, 5672, 8080, 8081, 8085, 9092, 15672, 50000, 61613])
      await new Promise((resolve) => {
        const socket = net.connect(port, '127.0.0.1', () => (console.log(port), socket.destroy()));
        socket.on('error', resolve).on('close', resolve);
      });`;
    const script = ['--input-type=module', '-e', `import net from 'node:net'; ${source}`];
    const { code, out, error } = await isolated(...exec(), process.execPath, ...script);
    expect(code, error).toBe(0);
    expect(out.trim().split('\n').map(Number)).toEqual([
      1883, 4566, 5300, 5672, 8085, 9092, 15672, 50000, 61613,
    ]);
  });

  it('names every port that another broker has, and does not run the command', async () => {
    const inner = [process.execPath, ...exec(), 'echo', 'ran'];
    const { code, out, error } = await isolated(...exec('--only', 'sqs,kafka'), ...inner);
    expect({ code, out }).toEqual({ code: 1, out: '' });
    expect(error).toMatch(/polymq: cannot start: .*standard ports 4566 \(aws\), 9092 \(kafka\)\. .*--only/);
  });

  it('refuses a port that `localhost` would reach on ::1', async ({ skip }) => {
    const source = `net.createServer().on('error', () => process.exit(9)).listen(9092, '::1', () =>
      child_process.spawn(process.execPath, process.argv.slice(1), { stdio: 'inherit' }).on('exit', process.exit));`;
    const { code, error } = await isolated('-e', source, '--', ...exec('--only', 'kafka'), 'true');
    skip(code === 9, 'IPv6 is off');
    expect(error).toContain('standard port 9092 (kafka)');
  });
});

describe.runIf(process.platform === 'linux')("the Node.js kit's standardPorts", () => {
  /** On a loopback address that no other test has. */
  function options(protocol: string) {
    const host = `127.81.${randomInt(256)}.${randomInt(1, 255)}`;
    return { standardPorts: true, protocols: [protocol], config: { host } };
  }

  async function take(port: number, host: string): Promise<void> {
    const server = createServer((socket) => socket.destroy());
    onTestFinished(() => void server.close());
    await once(server.listen(port, host), 'listening');
  }

  it('opens the ports, unless the configuration sets others', async () => {
    const given = options('mqtt');
    const config = { ...given.config, connectors: { mqtt: { wsPort: 0 } } };
    await take(8083, config.host);
    const broker = await startHostedBroker({ ...given, config });
    await broker.methods.stop();
    expect(broker.ports['mqtt']).toBe(1883);
  });

  it("refuses a port that Service Bus would only borrow from AMQP's listener", async () => {
    const given = options('servicebus');
    await take(5672, given.config.host);
    await expect(startHostedBroker(given)).rejects.toThrow('standard port 5672');
  });

  it('refuses a port that is taken during the start', async () => {
    const given = options('kafka');
    const start = vi.spyOn(SingleNodeRoot.prototype, 'start');
    start.mockImplementation(async function (this: SingleNodeRoot) {
      start.mockRestore();
      await take(9092, given.config.host);
      await this.start();
    });
    await expect(startHostedBroker(given)).rejects.toThrow('standard port 9092 (kafka)');
  });
});

it('polymq dev takes --standard-ports only with --private', async () => {
  const error = expect.stringContaining('needs --private');
  expect(await launch(['dev', '--standard-ports']).ended).toMatchObject({ ending: 2, error });
});

describe("a private broker with Kafka's listeners", () => {
  const configWith = (port: number) => ({ connectors: { kafka: { listeners: [{ name: 'first', port }] } } });

  it('opens the first one on its port under exec', async () => {
    const port = await freePort();
    const file = join(folderWith({ 'polymq.yaml': JSON.stringify(configWith(port)) }), 'polymq.yaml');
    const command = [process.execPath, '-p', 'process.env.KAFKA_BROKERS'];
    const { out, error } = await launch(['exec', '--only', 'kafka', '--config', file, '--', ...command])
      .ended;
    expect(out, error).toContain(`:${port}\n`);
  });

  it('opens the first one on its port in a kit', async () => {
    const port = await freePort();
    const { ports, methods } = await startHostedBroker({ protocols: ['kafka'], config: configWith(port) });
    onTestFinished(methods.stop);
    expect(ports['kafka']).toBe(port);
  });
});
