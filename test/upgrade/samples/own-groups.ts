import { connect, connectAsync, type IClientOptions } from 'mqtt';
import { expect } from 'vitest';
import type { Carried, PortOf } from '../../support/stored-samples/contents.ts';
import { ADMIN, ask } from '../http.ts';

const USERS = ['north', 'south'];
const VERSION_5 = { protocolVersion: 5, reconnectPeriod: 0 } as const;

const urlOf = (portOf: PortOf): string => `mqtt://127.0.0.1:${portOf('mqtt')}`;

async function publish(portOf: PortOf, body: string): Promise<void> {
  const login = { username: ADMIN.name, password: ADMIN.password };
  const client = await connectAsync(urlOf(portOf), { ...VERSION_5, ...login });
  await client.publishAsync('meters/1', body, { qos: 1 });
  await client.endAsync();
}

/** Two isolated users with the same client id and shared subscription, so each has its own group (store format 12). */
export class OwnGroupsSample implements Carried {
  readonly name = "isolated users' shared subscriptions";
  passwords: Record<string, string> = {};

  async fill(portOf: PortOf): Promise<void> {
    for (const name of USERS) {
      const added = await ask(portOf, ['api', 'POST /api/v1/users', { name, read: ['mqtt.*'] }]);
      this.passwords[name] = (added as { secret: { password: string } }).secret.password;
      const client = await connectAsync(urlOf(portOf), this.#session(name));
      await client.subscribeAsync('$share/billing/meters/+', { qos: 1 });
      await client.endAsync();
    }
    await publish(portOf, 'before');
  }

  takeSome(portOf: PortOf): Promise<void> {
    return publish(portOf, 'after');
  }

  async takeRest(portOf: PortOf): Promise<void> {
    for (const name of USERS) {
      const received: string[] = [];
      const client = connect(urlOf(portOf), this.#session(name));
      client.on('message', (_, body) => received.push(String(body)));
      try {
        await expect.poll(() => received).toEqual(['before', 'after']);
      } finally {
        await client.endAsync();
      }
    }
  }

  #session(username: string): IClientOptions {
    return {
      ...VERSION_5,
      username,
      password: this.passwords[username]!,
      clientId: 'reader',
      clean: false,
      properties: { sessionExpiryInterval: 86_400 },
    };
  }
}
