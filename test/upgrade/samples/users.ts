import { Kafka, logLevel } from 'kafkajs';
import { expect } from 'vitest';
import type { Carried, PortOf } from '../../support/stored-samples/contents.ts';
import { ask, call, createResource, type Call } from '../http.ts';

export function connectKafka(portOf: PortOf, username: string, password: string): Kafka {
  const sasl = { mechanism: 'scram-sha-256', username, password } as const;
  return new Kafka({ brokers: [`127.0.0.1:${portOf('kafka')}`], logLevel: logLevel.NOTHING, sasl });
}

async function newPassword(portOf: PortOf, request: Call): Promise<string> {
  return ((await ask(portOf, request)) as { secret: { password: string } }).secret.password;
}

/** A user in the middle of a rotation, one without a secret, and one that was removed. */
export class UsersSample implements Carried {
  readonly name = 'users';
  passwords = { previous: '', current: '', removed: '' };
  list: unknown;

  async fill(portOf: PortOf): Promise<void> {
    const add = (user: object): Call => ['api', 'POST /api/v1/users', user];
    for (const name of ['shop-orders', 'payroll']) await createResource(portOf, 'native-queue', { name });
    this.passwords = {
      previous: await newPassword(portOf, add({ name: 'shop', write: ['shop-*'], read: ['kafka.long'] })),
      current: await newPassword(portOf, [
        'api',
        'POST /api/v1/users/shop/rotate',
        { overlapSeconds: 86_400 },
      ]),
      removed: await newPassword(portOf, add({ name: 'former', admin: true })),
    };
    await ask(portOf, add({ name: 'external', secret: false, manage: ['sqs.*'] }));
    await ask(portOf, ['api', 'DELETE /api/v1/users/former']);
    this.list = await ask(portOf, ['api', 'GET /api/v1/users']);
  }

  async takeSome(portOf: PortOf): Promise<void> {
    const { previous, current, removed } = this.passwords;
    const send = async (queue: string, token: string) =>
      (await call(portOf, ['api', `POST /api/v1/queues/${queue}/publish`, { body: 'a' }], token)).status;
    expect(await ask(portOf, ['api', 'GET /api/v1/users'])).toMatchObject(this.list as object);
    expect(await send('shop-orders', `shop~${previous}`)).toBeLessThan(300);
    expect(await send('shop-orders', `shop~${current}`)).toBeLessThan(300);
    expect(await send('payroll', `shop~${current}`)).toBe(403);
    expect(await send('shop-orders', `former~${removed}`)).toBe(401);
  }

  async takeRest(portOf: PortOf): Promise<void> {
    await this.takeSome(portOf);
    const admin = connectKafka(portOf, 'shop', this.passwords.current).admin();
    expect(await admin.listTopics().finally(() => admin.disconnect())).toEqual(['long']);
  }
}
