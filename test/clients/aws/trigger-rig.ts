import { SNSClient } from '@aws-sdk/client-sns';
import { GetQueueAttributesCommand, SQSClient } from '@aws-sdk/client-sqs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { expect, onTestFinished, vi } from 'vitest';
import type { ConfigOverrides } from '../../../src/app/read-config.ts';
import { ManualClock } from '../../../src/base/clock.ts';
import { silentLog, type Log, type LogFields } from '../../../src/base/log.ts';
import type { SqsRecord } from '../../../src/connectors/aws/triggers/sqs-event.ts';
import { startServer, urlOf } from '../../support/broker/server.ts';
import { CREDENTIALS, Queues } from './aws-server.ts';
import { Topics } from './sns-rig.ts';

export const EVENTUALLY = { timeout: 60_000, interval: 5 };

export interface Reply {
  readonly status?: number;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string;
}

/** One request that a handler got. It stays open until the test replies. */
export interface Invoked {
  readonly path: string;
  readonly records: readonly SqsRecord[];
  readonly bodies: readonly string[];
  readonly bytes: number;
  /** Resolves when it has been answered or aborted. */
  readonly closed: Promise<void>;
  reply(reply?: Reply): void;
  /** Reports the records with these bodies in `batchItemFailures`. */
  fail(...bodies: readonly string[]): void;
  /** Closes the connection without a response. */
  crash(): void;
}

export interface TestHandler {
  readonly url: string;
  readonly calls: readonly Invoked[];
  /** Waits for the first request that `next` has not returned yet. */
  next(): Promise<Invoked>;
}

/** Starts an HTTP handler, which stops when the test ends. */
export async function startHandler(port = 0, onCall?: (call: Invoked) => void): Promise<TestHandler> {
  const calls: Invoked[] = [];
  const server = createServer((request, response) => {
    void text(request).then((event) => {
      const records = (JSON.parse(event) as { Records: SqsRecord[] }).Records;
      const reply = ({ status = 200, headers = {}, body = '' }: Reply = {}): void =>
        void response.writeHead(status, { ...headers, Connection: 'close' }).end(body);
      const call: Invoked = {
        path: request.url ?? '',
        records,
        bodies: records.map(({ body }) => body),
        bytes: Buffer.byteLength(event),
        closed: new Promise((resolve) => response.once('close', resolve)),
        reply,
        fail: (...bodies) => {
          const failed = records.filter(({ body }) => bodies.includes(body));
          const batchItemFailures = failed.map(({ messageId }) => ({ itemIdentifier: messageId }));
          reply({ body: JSON.stringify({ batchItemFailures }) });
        },
        crash: () => void request.socket.destroy(),
      };
      calls.push(call);
      onCall?.(call);
    });
  });
  await new Promise<void>((resolve) => server.listen(port, '127.0.0.1', resolve));
  onTestFinished(() => server.close().closeAllConnections());
  let taken = 0;
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    calls,
    async next() {
      await vi.waitUntil(() => calls.length > taken, EVENTUALLY);
      return calls[taken++] as Invoked;
    },
  };
}

/** Amazon's clients of one port, which are closed when the test ends. */
export class AwsClients {
  readonly sqs: SQSClient;
  readonly sns: SNSClient;
  readonly queues = new Queues(this);
  readonly topics = new Topics(this);

  constructor(port: number) {
    const endpoint = `http://127.0.0.1:${port}`;
    const options = { endpoint, region: 'us-east-1', credentials: { ...CREDENTIALS }, maxAttempts: 1 };
    this.sqs = new SQSClient({ ...options, useQueueUrlAsEndpoint: false });
    this.sns = new SNSClient(options);
    onTestFinished(() => {
      this.sqs.destroy();
      this.sns.destroy();
    });
  }

  /** Waits until a queue has so many visible and so many hidden messages. */
  async untilCounts(QueueUrl: string, visible: number, hidden: number): Promise<void> {
    const command = new GetQueueAttributesCommand({ QueueUrl, AttributeNames: ['All'] });
    await vi.waitFor(async () => {
      expect((await this.sqs.send(command)).Attributes).toMatchObject({
        ApproximateNumberOfMessages: String(visible),
        ApproximateNumberOfMessagesNotVisible: String(hidden),
      });
    }, EVENTUALLY);
  }
}

/** Starts a broker in memory whose clock stands still. It stops when the test ends. */
export async function startWithTriggers(config: ConfigOverrides) {
  const clock = new ManualClock(Date.now());
  const warnings: string[] = [];
  const warn = (message: string, fields?: LogFields): void =>
    void warnings.push(`${message} ${JSON.stringify(fields)}`);
  const log: Log = { ...silentLog, warn, child: () => log };
  const running = await startServer({
    connectors: ['aws'],
    alone: true,
    clock,
    log,
    config: { store: { engine: 'memory' }, ...config },
  });
  /** Moves the clock in steps until the condition holds. */
  const advanceUntil = (holds: () => boolean | Promise<boolean>, stepMs = 1_000): Promise<boolean> =>
    vi.waitUntil(async () => {
      if (await holds()) return true;
      clock.advance(stepMs);
      return false;
    }, EVENTUALLY);
  onTestFinished(async () => {
    let isStopped = false;
    await Promise.all([running.stop(0).then(() => (isStopped = true)), advanceUntil(() => isStopped, 10)]);
  });
  const counter = async (name: string): Promise<number> => {
    const metrics = await (await fetch(`${urlOf(running, 'api')}/metrics`)).text();
    return Number(new RegExp(`event="${name}"} (\\d+)$`, 'm').exec(metrics)?.[1]);
  };
  const untilCounter = (name: string, value: number): Promise<void> =>
    vi.waitFor(async () => expect(await counter(name)).toBe(value), EVENTUALLY);
  const aws = new AwsClients(running.address('aws').port);
  return { running, clock, warnings, aws, queues: aws.queues, advanceUntil, counter, untilCounter };
}
