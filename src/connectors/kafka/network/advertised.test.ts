import * as v from 'valibot';
import { describe, expect, it } from 'vitest';
import { settings, type KafkaConfig } from '../config.ts';
import { advertisedEndpoint, configuredEndpoints, isThroughPublishedPort } from './advertised.ts';
import { listenerProblems, listenersOf } from './listeners.ts';

const configOf = (kafka: object): KafkaConfig =>
  v.parse(settings, { connectors: { kafka: { externalSchemaRegistry: {}, ...kafka } } }).connectors.kafka;
const socket = { localAddress: '::ffff:127.0.0.1', localPort: 7000, remoteAddress: '127.0.0.1' };
const LISTENERS = [
  { name: 'INSIDE', port: 29092, advertisedHost: 'broker' },
  { name: 'OUTSIDE', port: 9092, advertisedHost: 'localhost', advertisedPort: 32768 },
  { name: 'SECURE', port: 9094, protocol: 'SASL_SSL' },
];

describe('the advertised address', () => {
  it('is the one that the client has reached, by default and for loopback clients of a container', () => {
    for (const config of [configOf({}), configOf({ publishedHost: 'laptop' })])
      expect(advertisedEndpoint(config, { listener: 'kafka', socket })).toEqual({
        host: '127.0.0.1',
        port: 7000,
      });
    expect(configuredEndpoints(configOf({})).size).toBe(0);
  });

  it('does not send clients with TLS to the port without it', () => {
    const config = configOf({ advertisedHost: 'mq', advertisedPort: 1 });
    expect(advertisedEndpoint(config, { listener: 'kafka', socket }).port).toBe(1);
    expect(advertisedEndpoint(config, { listener: 'kafka-tls', socket }).port).toBe(7000);
  });

  it('is known without a socket for each listener that has a host', () => {
    expect(Object.fromEntries(configuredEndpoints(configOf({ listeners: LISTENERS })))).toEqual({
      kafka: { host: 'broker', port: 29092 },
      'kafka-outside': { host: 'localhost', port: 32768 },
    });
    const withDefault = configOf({ listeners: LISTENERS, advertisedHost: 'mq' });
    expect(configuredEndpoints(withDefault).get('kafka-tls')).toEqual({ host: 'mq', port: 9094 });
  });

  it('belongs to a TLS port that leaves the login to the other settings, with `tls` and no protocol', () => {
    const listeners = [
      { name: 'inside', port: 9093, tls: true },
      { name: 'outside', port: 9094, tls: true, advertisedHost: 'mq.example.com' },
    ];
    const config = configOf({ listeners });
    expect(listenersOf(config)).toMatchObject([
      { name: 'kafka-tls', hasTls: true, protocol: undefined },
      { name: 'kafka-outside', hasTls: true, protocol: undefined },
    ]);
    expect(listenerProblems(config, { hasCertificate: true, allowPlain: false })).toEqual([]);
    expect(listenerProblems(config, { hasCertificate: false, allowPlain: false })).toHaveLength(2);
    const contradicting = configOf({ listeners: [{ ...listeners[0], protocol: 'PLAINTEXT' }] });
    expect(listenerProblems(contradicting, { hasCertificate: true, allowPlain: true })).toEqual([
      expect.stringContaining('has `tls: true`, but uses PLAINTEXT'),
    ]);
  });

  it.each(['mq:9092', 'PLAINTEXT://mq', 'a b'])('cannot be the host %s', (advertisedHost) => {
    expect(() => configOf({ advertisedHost })).toThrow('without a scheme or a port');
  });

  it.each([
    ['172.18.0.1', true],
    ['192.168.65.1', true],
    ['172.18.0.5', true],
    ['172.18.0.6', false],
    ['172.18.1.1', false],
  ])('takes %s for a client of a published port: %s', (peer, expected) => {
    expect(isThroughPublishedPort(peer, '172.18.0.5/16')).toBe(expected);
  });
});

describe('the listeners', () => {
  it('take the port of the first from `port`, if that is set', () => {
    const ports = listenersOf(configOf({ listeners: LISTENERS, port: 0 })).map(({ port }) => port);
    expect(ports).toEqual([0, 9092, 9094]);
  });

  it('are refused if one would stay closed or has no name of its own', () => {
    const problems = (listeners: object[], hasCertificate: boolean, allowPlain = false): string =>
      listenerProblems(configOf({ listeners }), { hasCertificate, allowPlain }).join('\n');
    expect(problems(LISTENERS, false)).toContain('SECURE uses SASL_SSL, which needs a certificate');
    expect(problems(LISTENERS, true)).toContain('Set SECURITY_ALLOW_PLAIN=true');
    expect(problems(LISTENERS, true, true)).toBe('');
    expect(problems([...LISTENERS, { name: 'inside', port: 1 }], true, true)).toContain(
      'inside has the name of',
    );
    expect(problems([...LISTENERS, { name: 'tls', port: 1 }], true, true)).toContain('tls has the name of');
  });
});
