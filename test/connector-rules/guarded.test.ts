import { useBroker } from './support/brokers.ts';
import { describe, expect, it } from 'vitest';
import { TestAuthority } from '../support/harness/certificates.ts';
import type { Client, Login } from './drivers/driver.ts';
import { connect, depthOf, EACH_DRIVER, newName, openQueue, takeAll } from './support/clients.ts';
import { authentication, loginOf } from './support/logins.ts';

const [owner, reader, writer, stranger] = [
  await loginOf('owner'),
  await loginOf('reader'),
  await loginOf('writer'),
  await loginOf('stranger'),
];
const ALL_KINDS = { Queues: true, EventsStore: true, Events: true, Commands: true, Queries: true };
const POLICY = [
  { ClientID: 'owner', Channel: '.*', ...ALL_KINDS, Read: true, Write: true },
  { ClientID: 'reader', Channel: '.*', ...ALL_KINDS, Read: true },
  { ClientID: 'writer', Channel: '.*', ...ALL_KINDS, Write: true },
  { ClientID: 'stranger', Channel: '.*elsewhere', ...ALL_KINDS, Read: true, Write: true },
];

const issuer = await TestAuthority.create();
const [authority, server] = [issuer.certificate, await issuer.server()];

const broker = useBroker({
  ...authentication([owner, reader, writer, stranger]),
  SECURITY_CERT_DATA: server.certificate,
  SECURITY_KEY_DATA: server.key,
  AUTHORIZATION_ENABLE: 'true',
  AUTHORIZATION_POLICY_DATA: JSON.stringify(POLICY),
});

describe.each(EACH_DRIVER)('Guarded: %s', (_, driver) => {
  /** Each attempt has its own connection, because a refusal may close it. */
  const attempt = async (login: Login | undefined, act: (client: Client) => Promise<unknown>) =>
    act(await connect(driver, broker(), { authority, login }));

  async function queueWithMessage() {
    const queue = await openQueue(driver, broker(), { authority, login: owner });
    await queue.client.send(queue.name, 'secret', 'red');
    return queue;
  }

  it('serves a client that has logged in over TLS, with the rights that the rules give it', async () => {
    const { name } = await openQueue(driver, broker(), { authority, login: owner });
    await attempt(writer, (client) => client.send(name, 'hello', 'red'));
    expect(await attempt(reader, (client) => takeAll(client, name, 1))).toEqual(['hello red']);
  });

  it('does not serve a client without TLS', async () => {
    const { client, name } = await queueWithMessage();
    const { port } = broker().address(driver.tlsListener ?? driver.listener);
    const plain = { address: () => ({ port }) };
    const sent = connect(driver, plain, { login: owner }).then((one) => one.send(name, 'plain', 'red'));
    await expect(sent).rejects.toThrow();
    if (driver.tlsListener !== undefined)
      expect(broker().addresses.map((one) => one.name)).not.toContain(driver.listener);
    expect(await takeAll(client, name, 1)).toEqual(['secret red']);
  });

  it('refuses a client without a login, and one whose token has another key', async () => {
    const { client, name } = await queueWithMessage();
    for (const login of [undefined, await loginOf('owner', 'another-key-of-at-least-thirty-two-bytes')])
      await expect(attempt(login, (one) => one.send(name, 'forged', 'red'))).rejects.toThrow(
        driver.errors.unauthenticated,
      );
    expect(await takeAll(client, name, 1)).toEqual(['secret red']);
  });

  it('refuses what the access rules do not allow, and changes nothing', async () => {
    const { client, name } = await queueWithMessage();
    const other = newName();
    const refused = (login: Login, act: (one: Client) => Promise<unknown>) =>
      expect(attempt(login, act), `${login.user}: ${String(act)}`).rejects.toThrow(driver.errors.forbidden);
    for (const login of [reader, stranger]) {
      await refused(login, (one) => one.send(name, 'forbidden', 'red'));
      if (login === stranger || driver.hasOpenTopics === undefined)
        await refused(login, (one) => one.create(other));
      if (driver.removesOwnOnly !== undefined) await attempt(login, (one) => one.remove(name));
      else await refused(login, (one) => one.remove(name));
    }
    for (const login of [writer, stranger]) await refused(login, (one) => one.receive(name));
    expect(depthOf(broker(), driver.channelOf(other))).toBeUndefined();
    expect(await takeAll(client, name, 1)).toEqual(['secret red']);
  });
});
