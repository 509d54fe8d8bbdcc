import { connect } from 'amqplib';
import { SignJWT } from 'jose';
import { describe, expect, it, onTestFinished } from 'vitest';
import type { ConfigOverrides } from '../../../src/app/read-config.ts';
import { ManualClock } from '../../../src/base/clock.ts';
import { AUDIENCE, newSigningKey, startProvider } from '../../support/broker/identity-provider.ts';
import { startServer, urlOf } from '../../support/broker/server.ts';

async function start(settings: ConfigOverrides['authentication']) {
  const clock = new ManualClock(Date.now());
  const config = { authentication: { enable: true, jwtAudience: AUDIENCE, ...settings } };
  const running = await startServer({ connectors: ['amqp'], alone: true, clock, config });
  onTestFinished(() => running.stop(0));
  return {
    clock,
    statusOf: async (authorization: string) =>
      (await fetch(`${urlOf(running, 'api')}/api/v1/security`, { headers: { authorization } })).status,
    connectWith: (password: string) =>
      connect({ hostname: '127.0.0.1', port: running.address('amqp').port, username: '', password }),
  };
}

describe('tokens', { timeout: 120_000 }, () => {
  it('of the configured key need the audience and the issuer', async () => {
    const key = 'k'.repeat(64);
    const { statusOf } = await start({ jwtConfig: { key }, jwtIssuer: 'us' });
    const statusWith = async (claims: object) =>
      statusOf(
        await new SignJWT({ ClientID: 'a', ...claims })
          .setProtectedHeader({ alg: 'HS256' })
          .sign(Buffer.from(key)),
      );
    expect(await statusWith({ iss: 'us', aud: ['payroll', AUDIENCE] })).toBe(200);
    for (const claims of [
      { iss: 'us', aud: 'payroll' },
      { iss: 'us' },
      { iss: 'them', aud: AUDIENCE },
      { aud: AUDIENCE },
    ])
      expect(await statusWith(claims)).toBe(401);
  });

  it("of a provider need the audience, and follow the provider's keys", async () => {
    const provider = await startProvider();
    const { clock, statusOf, connectWith } = await start({ oidc: { issuer: provider.issuer } });
    const old = await provider.tokenOf('root');
    const connection = await connectWith(old);
    const closed = new Promise((resolve) => connection.on('error', () => undefined).once('close', resolve));
    expect(await statusOf(await provider.tokenOf('root', 'urn:payroll'))).toBe(401);

    const key = newSigningKey();
    provider.configure([key, provider.key]);
    const fresh = await provider.tokenOf('root');
    expect([await statusOf(fresh), await statusOf(old)]).toEqual([200, 200]);

    provider.configure([key]);
    clock.advance(30_000);
    await closed;
    expect([await statusOf(fresh), await statusOf(old)]).toEqual([200, 401]);
  });

  it('of a provider that is down wait for its keys, and then outlast an outage', async () => {
    const provider = await startProvider();
    const first = await provider.tokenOf('root');
    const second = await provider.tokenOf('idle');
    provider.configure([newSigningKey()]);
    const unknown = await provider.tokenOf('root');
    provider.configure([provider.key]);
    provider.isDown = true;
    const { clock, statusOf, connectWith } = await start({
      oidc: { issuer: provider.issuer },
      users: [{ name: 'ann', password: 'ann-secret' }],
    });
    expect([await statusOf(first), await statusOf('ann~ann-secret')]).toEqual([503, 200]);
    expect(await connectWith(first).catch(String)).toMatch(/^Error(?!.*ACCESS.REFUSED)/);

    provider.isDown = false;
    clock.advance(5_000);
    expect(await statusOf(first)).toBe(200);

    provider.isDown = true;
    clock.advance(60_000);
    expect([await statusOf(unknown), await statusOf(second)]).toEqual([503, 200]);

    provider.isDown = false;
    clock.advance(5_000);
    expect(await statusOf(unknown)).toBe(401);
  });

  it.each([
    [{ oidc: { issuer: 'http://127.0.0.1:1' }, jwtAudience: '' }, 'tokens for other services'],
    [{ oidc: { issuer: 'ftp://127.0.0.1' } }, 'must be an https:// URL'],
    [{ enable: false, users: [{ name: 'a' }] }, 'would leave every port open'],
  ])('cannot be configured as %j', async (settings, error) => {
    await expect(start(settings)).rejects.toThrow(error);
  });
});
