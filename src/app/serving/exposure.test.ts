import { describe, expect, it } from 'vitest';
import { configFrom, type ConfigOverrides } from '../read-config.js';
import { silentLog } from '../../base/log.js';
import { warnIfExposed } from '../../ops/security/exposure.js';

function warningsOf(overrides: ConfigOverrides): readonly string[] {
  const warnings: string[] = [];
  warnIfExposed(configFrom(overrides), { ...silentLog, warn: (message) => warnings.push(message) });
  return warnings;
}

const mutualTls = { certData: 'certificate', keyData: 'key', caData: 'authority' };

describe('the warning about a broker without authentication', () => {
  it.each<ConfigOverrides>([
    {},
    { host: '::' },
    { host: '192.168.1.5' },
    { host: 'broker.example' },
    { security: { ...mutualTls, clientCert: 'optional' } },
    { security: { ...mutualTls, allowPlain: true } },
  ])('is logged once with %j', (overrides) => {
    expect(warningsOf(overrides)).toEqual([expect.stringMatching(/AUTHENTICATION_ENABLE.*POLYMQ_HOST/)]);
  });

  it.each<ConfigOverrides>([
    { host: '127.0.0.1' },
    { host: '127.0.0.2' },
    { host: '::1' },
    { host: 'localhost' },
    { authentication: { enable: true, jwtConfig: { key: 'k'.repeat(32) } } },
    { security: mutualTls },
  ])('is not logged with %j', (overrides) => {
    expect(warningsOf(overrides)).toEqual([]);
  });
});
