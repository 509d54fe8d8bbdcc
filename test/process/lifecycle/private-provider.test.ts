import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { folderWith } from '../../support/broker/dev.ts';
import { mockProvider } from '../../support/broker/mock-provider.ts';
import { spawnBroker } from '../../support/broker/process.ts';
import { TestAuthority } from '../../support/harness/certificates.ts';

it('fetches keys from a provider that has its own authority and needs a token, as Kubernetes does', async () => {
  const authority = await TestAuthority.create();
  const folder = folderWith({ 'ca.crt': authority.certificate, token: 'expired' });
  const { issuer, sign } = await mockProvider({
    tls: await authority.server(),
    refuses: ({ headers }) => headers.authorization !== 'Bearer renewed',
  });
  const broker = await spawnBroker({
    folder: join(folder, 'store'),
    args: [],
    environment: {
      NODE_EXTRA_CA_CERTS: join(folder, 'ca.crt'),
      SECURITY_AUTO_RELOAD: '1',
      AUTHENTICATION_ENABLE: 'true',
      AUTHENTICATION_JWT_AUDIENCE: 'polymq',
      AUTHENTICATION_OIDC_ISSUER: issuer,
      AUTHENTICATION_OIDC_TOKEN_FILENAME: join(folder, 'token'),
    },
  });
  onTestFinished(async () => {
    await broker.kill();
  });
  const headers = { authorization: await sign({}) };
  const status = async () =>
    (await fetch(`http://127.0.0.1:${broker.port('api')}/api/v1/security`, { headers })).status;
  expect(await status()).toBe(503);
  await expect.poll(() => JSON.stringify(broker.lines)).toContain('status 401');
  writeFileSync(join(folder, 'token'), 'renewed\n');
  await expect.poll(status).toBe(200);
});
