import { networkInterfaces } from 'node:os';
import { expect, it } from 'vitest';
import { SeededIds } from '../../base/ids.ts';
import { configFrom, type ConfigOverrides } from '../read-config.ts';
import { NodePorts } from './own-ports.ts';

const BOUND = 40_000;
const LOOPBACK = ['127.0.0.1', '::1', '0:0:0:0:0:0:0:1', '::ffff:127.0.0.1', '::ffff:7f00:1'];
const UNSPECIFIED = ['0.0.0.0', '::', '::ffff:0.0.0.0'];
const LOCAL = Object.values(networkInterfaces()).flatMap((list = []) => list.map(({ address }) => address));

function portsOf(host: string, more: ConfigOverrides = {}): NodePorts {
  const config = configFrom({ host, authentication: { enable: false }, ...more });
  return new NodePorts({ config, ids: new SeededIds(1) }, [{ name: 'any', host, port: BOUND }]);
}

it.each([
  ['0.0.0.0', [...LOOPBACK, '127.8.9.10', ...LOCAL], ['203.0.113.7']],
  ['::', [...LOOPBACK, ...LOCAL], ['2001:db8::7']],
  ['broker.invalid', LOCAL, ['203.0.113.7']],
  ['localhost', LOOPBACK, ['127.0.0.2']],
  ['203.0.113.7', ['203.0.113.7', '::ffff:203.0.113.7'], ['127.0.0.1', '203.0.113.8']],
])('knows every address at which a broker on %s is reached', (host, own, others) => {
  const ports = portsOf(host);
  expect([...own, ...UNSPECIFIED].filter((address) => !ports.has(address, BOUND))).toEqual([]);
  expect(others.filter((address) => ports.has(address, BOUND))).toEqual([]);
  expect(own.filter((address) => ports.has(address, BOUND + 1))).toEqual([]);
});

it('knows the ports that are not bound yet, and the further ports of a listener', () => {
  const ports = portsOf('127.0.0.1', { connectors: { aws: { enable: true, extraPorts: '4567' } } });
  expect([8080, 4566, 4567, 5672].filter((port) => ports.has('127.0.0.1', port))).toEqual([8080, 4566, 4567]);
});
