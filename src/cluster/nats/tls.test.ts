import type { PeerCertificate } from 'node:tls';
import { describe, expect, it } from 'vitest';
import { tlsPolicyOf } from './tls.ts';

describe('the TLS policy for NATS', () => {
  it.each([
    [['a:4222', 'nats://b:4222'], false],
    [['tls://a:4222'], true],
    [['nats://a:4222', 'TLS://b:4222'], true],
  ])('for the servers %j requires TLS: %s', (servers, isRequired) => {
    expect(tlsPolicyOf({ servers }).isRequired).toBe(isRequired);
  });

  const configured = (hostname: string) => ({ hostname, tlsName: '', gossiped: false });
  const announced = (hostname: string) => ({ hostname, tlsName: '', gossiped: true });
  const resolved = (hostname: string) => ({ hostname, tlsName: 'nats.test', gossiped: false });

  it.each([
    [configured('192.0.2.1'), 'IP Address:192.0.2.1', true],
    [configured('2001:db8::1'), 'IP Address:2001:DB8:0:0:0:0:0:1', true],
    [configured('192.0.2.1'), 'IP Address:192.0.2.2', false],
    [configured('192.0.2.1'), 'DNS:localhost', false],
    [configured('192.0.2.1'), 'DNS:nats.test', false],
    [configured('127.0.0.1'), 'DNS:localhost', true],
    [configured('nats.test'), 'DNS:nats.test', true],
    [configured('nats.test'), 'DNS:other.test', false],
    [resolved('192.0.2.3'), 'DNS:nats.test', true],
    [resolved('192.0.2.3'), 'IP Address:192.0.2.3', false],
    [announced('192.0.2.4'), 'IP Address:192.0.2.4', true],
    [announced('192.0.2.4'), 'DNS:nats.test', true],
    [announced('192.0.2.4'), 'DNS:other.test', false],
  ])('for the server %j accepts a certificate for %s: %s', (server, subjectaltname, isAccepted) => {
    const options = tlsPolicyOf({ servers: ['tls://nats.test:4222', '192.0.2.1:4222'] }).optionsFor(server);
    const error = options.checkServerIdentity?.('', { subject: {}, subjectaltname } as PeerCertificate);
    expect(error === undefined).toBe(isAccepted);
  });
});
