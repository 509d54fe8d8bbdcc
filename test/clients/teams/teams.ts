import { EventBridge } from '@aws-sdk/client-eventbridge';
import { Scheduler } from '@aws-sdk/client-scheduler';
import { SNS } from '@aws-sdk/client-sns';
import { SQS } from '@aws-sdk/client-sqs';
import { expect, onTestFinished } from 'vitest';
import type { Json } from '../../../src/ops/api/responses/json.ts';
import type { Rights } from '../../../src/ops/config/users.ts';
import { urlOf, type startServer } from '../../support/broker/server.ts';
import { Hook } from '../aws/sns-rig.ts';

export type Running = Awaited<ReturnType<typeof startServer>>;

const ROOT = { name: 'root', password: 'root-secret' };
export const SOON = { timeout: 30_000 };
export const AUTHENTICATION = { enable: true, users: [{ ...ROOT, admin: true }] };
export const SCHEDULE = { ScheduleExpression: 'rate(1 day)', FlexibleTimeWindow: { Mode: 'OFF' } } as const;

export function arnOf(service: string, resource: string): string {
  return `arn:aws:${service}:us-east-1:000000000000:${resource}`;
}

export function scheduleTarget(Arn: string) {
  return { Arn, RoleArn: 'arn:aws:iam::000000000000:role/r', Input: '"kept"' };
}

export async function startHook(): Promise<Hook> {
  const hook = await Hook.start();
  onTestFinished(() => hook.stop());
  return hook;
}

/** One user's clients. They follow a broker that restarts on other ports. */
export class User {
  readonly #running: () => Running;
  readonly #login: typeof ROOT & { readonly signingKey?: string };

  constructor(running: () => Running, login = ROOT) {
    this.#running = running;
    this.#login = login;
  }

  get sqs(): SQS {
    return this.#aws(SQS);
  }

  get sns(): SNS {
    return this.#aws(SNS);
  }

  get events(): EventBridge {
    return this.#aws(EventBridge);
  }

  get scheduler(): Scheduler {
    return this.#aws(Scheduler);
  }

  api<T>(line: string, body?: object): Promise<T> {
    return this.#call(`${urlOf(this.#running(), 'api')}/api/v1`, line, body) as Promise<T>;
  }

  pubsub(line: string, body?: object): Promise<unknown> {
    return this.#call(`${urlOf(this.#running(), 'gcp')}/v1/projects/p`, line, body);
  }

  async add(name: string, rights: Rights): Promise<User> {
    const { secret } = await this.api<Json<'UserWithSecret'>>('POST users', { name, ...rights });
    return new User(this.#running, { ...secret!, name });
  }

  async depthOf(queue: string): Promise<number | undefined> {
    return (await this.api<Json<'ResourceDetail'>>(`GET resources/sqs-queue/${queue}`)).stats.ready;
  }

  #aws<C extends { destroy(): void }>(Client: new (options: object) => C): C {
    const { name: accessKeyId, password, signingKey: secretAccessKey = password } = this.#login;
    const client = new Client({
      endpoint: urlOf(this.#running(), 'aws'),
      region: 'us-east-1',
      credentials: { accessKeyId, secretAccessKey },
    });
    onTestFinished(() => client.destroy());
    return client;
  }

  async #call(base: string, line: string, body: object | undefined): Promise<unknown> {
    const [method = '', path = ''] = line.split(' ');
    const { name, password } = this.#login;
    const answer = await fetch(`${base}/${path}`, {
      method,
      headers: {
        authorization: `Bearer ${name}~${password}`,
        ...(body && { 'content-type': 'application/json' }),
      },
      body: body ? JSON.stringify(body) : null,
    });
    const text = await answer.text();
    expect(answer.status, text).toBeLessThan(300);
    return text === '' ? undefined : JSON.parse(text);
  }
}
