import { createServer, type IncomingHttpHeaders } from 'node:http';
import type { AddressInfo } from 'node:net';
import { SNS } from '@aws-sdk/client-sns';
import { SQS } from '@aws-sdk/client-sqs';
import { connect } from 'amqplib';
import { onTestFinished } from 'vitest';
import { startHostedBroker } from '../../../src/app/testing/hosted-broker.ts';
import { temporaryFolder } from '../../support/harness/folder.ts';
import { connectClients } from '../gcp/clients.ts';

export const MINUTE = 60_000;
export const DAY = 24 * 60 * MINUTE;
/** For a wait that must succeed, on any machine. */
export const PATIENT = { timeoutMs: 60_000 };

export const topicArn = (name: string): string => `arn:aws:sns:us-east-1:000000000000:${name}`;

/** The broker behind `startTestBroker`, in this thread and with real clients. All of it ends with the test. */
export async function startKit(config: object | string = {}, settings: { strict?: boolean } = {}) {
  const warnings: string[] = [];
  const { env, ports, methods } = await startHostedBroker({ config, ...settings }, (text) =>
    warnings.push(text),
  );
  onTestFinished(() => methods.stop());
  const endpoint = `http://127.0.0.1:${ports['aws']}`;
  const credentials = { accessKeyId: 'test', secretAccessKey: 'test' };
  const options = { endpoint, region: 'us-east-1', credentials, maxAttempts: 1 };
  const [sqs, sns] = [new SQS(options), new SNS(options)];
  onTestFinished(() => [sqs, sns].forEach((client) => client.destroy()));
  const queue = (name: string) => ({ QueueUrl: `${endpoint}/000000000000/${name}` });
  return {
    ...methods,
    env,
    ports,
    warnings,
    aws: options,
    sqs,
    sns,
    queue,
    advance: (advanceMs: number) => methods.advance({ advanceMs }),
    reset: (how: object = {}) => methods.reset(how),
    send: (name: string, MessageBody: string, more: object = {}) =>
      sqs.sendMessage({ ...queue(name), MessageBody, ...more }),
    /** The bodies that are ready. They stay in flight. */
    receive: async (name: string) => {
      const { Messages = [] } = await sqs.receiveMessage({ ...queue(name), MaxNumberOfMessages: 10 });
      return Messages.map(({ Body }) => Body);
    },
    amqp: async (query = '') => {
      const connection = await connect(`amqp://127.0.0.1:${ports['amqp']}${query}`);
      onTestFinished(() => connection.close());
      return connection.createConfirmChannel();
    },
    gcp: () => {
      const clients = connectClients(ports['gcp']!);
      onTestFinished(() => clients.close());
      return clients;
    },
    post: async (path: string, body?: string, headers: object = {}) => {
      const response = await fetch(`http://127.0.0.1:${ports['api']}/api/v1/test/${path}`, {
        method: 'POST',
        headers: { 'content-type': 'application/json', ...headers },
        body: body ?? null,
      });
      const text = await response.text();
      return { status: response.status, text, json: JSON.parse(text) };
    },
  };
}

/** An endpoint that confirms SNS subscriptions, and answers everything else with `status`. */
export async function startEndpoint(status: number) {
  const endpoint = {
    url: '',
    status,
    confirmed: 0,
    close: (): void => server.close().closeAllConnections(),
    posts: [] as { body: string; headers: IncomingHttpHeaders }[],
  };
  const server = createServer((request, response) => {
    void request.toArray().then(async (chunks) => {
      const body = Buffer.concat(chunks).toString();
      if (request.headers['x-amz-sns-message-type'] !== 'SubscriptionConfirmation') {
        endpoint.posts.push({ body, headers: request.headers });
        return response.writeHead(endpoint.status).end();
      }
      await (await fetch(JSON.parse(body).SubscribeURL)).text();
      endpoint.confirmed++;
      return response.end();
    });
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  onTestFinished(endpoint.close);
  endpoint.url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/`;
  return endpoint;
}

/** Store settings. The folder of a disk store goes when the test ends. */
export function storeOf(engine: string): object {
  if (engine !== 'disk') return { engine };
  const folder = temporaryFolder();
  onTestFinished(() => folder.remove());
  return { engine, path: folder.path };
}
