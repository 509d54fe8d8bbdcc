import { connect } from 'node:net';
import type { ListenerDescription } from '../../connectors/kit/descriptor.ts';
import { configuredListeners } from '../serving/listeners.ts';
import type { Config } from '../settings.ts';
import type { SingleNodeRoot } from '../single-node-root.ts';

const PROBE_MS_MAX = 2_000;

/**
 * Starts the broker, and rejects unless it gets all its fixed ports. Otherwise a listener would stay closed with a warning, and
 * the tests would use the other program.
 */
export async function startOnStandardPorts(broker: SingleNodeRoot): Promise<void> {
  const { config } = broker;
  const fixed = configuredListeners(config).filter(({ port }) => port !== 0);
  const answers = await Promise.all(fixed.map(({ port }) => isAnswered(config, port)));
  if (answers.includes(true)) throw portsInUse(fixed.filter((_, index) => answers[index]));
  await broker.start();
  // Another broker may have started since.
  const closed = fixed.filter(({ port }) => !broker.addresses.some((open) => open.port === port));
  if (closed.length === 0) return;
  await broker.stop(0);
  throw portsInUse(closed);
}

function portsInUse(listeners: readonly ListenerDescription[]): Error {
  const ports = listeners.map(({ name, port }) => `${port} (${name})`).join(', ');
  return new Error(
    `another program has the standard ${listeners.length === 1 ? 'port' : 'ports'} ${ports}. It may be a container, or the broker of a ` +
      'parallel test. Stop it, or serve only the protocols that the tests need (--only, or the option `protocols` of a kit)',
  );
}

/**
 * A successful bind does not prove that clients reach us: macOS and Windows allow it beside another program's wildcard address, and
 * `localhost` is often ::1 first.
 */
async function isAnswered({ host }: Config, port: number): Promise<boolean> {
  const probe = (address: string): Promise<boolean> =>
    new Promise((resolve) => {
      const socket = connect({ host: address, port, timeout: PROBE_MS_MAX }, () => {
        // A socket can get its target as its own port, and then connects to itself.
        resolve(socket.localPort !== port);
        socket.resetAndDestroy();
      });
      socket.on('timeout', () => socket.destroy());
      socket.on('error', () => undefined).on('close', () => resolve(false));
    });
  return (await Promise.all((host === '127.0.0.1' ? [host, '::1'] : [host]).map(probe))).includes(true);
}
