import { createServer, type IncomingHttpHeaders } from 'node:http';
import type { AddressInfo } from 'node:net';
import { EventBridge, type PutEventsRequestEntry, type Target } from '@aws-sdk/client-eventbridge';
import { SNS } from '@aws-sdk/client-sns';
import { SQS } from '@aws-sdk/client-sqs';

export const arnOf = (service: string, resource: string): string =>
  `arn:aws:${service}:us-east-1:000000000000:${resource}`;

/** Real clients of one broker, which do not retry. */
export function clientsAt(
  port: number,
  { region = 'us-east-1', accessKeyId = 'test', secretAccessKey = 'test' } = {},
) {
  const endpoint = `http://127.0.0.1:${port}`;
  const options = { endpoint, region, credentials: { accessKeyId, secretAccessKey }, maxAttempts: 1 };
  const [events, sqs, sns] = [new EventBridge(options), new SQS(options), new SNS(options)];
  /** Takes and deletes what is ready. */
  const take = async (queue: string) => {
    const QueueUrl = `${endpoint}/000000000000/${queue}`;
    const all = { MessageAttributeNames: ['All'], MessageSystemAttributeNames: ['All' as const] };
    const { Messages = [] } = await sqs.receiveMessage({ QueueUrl, MaxNumberOfMessages: 10, ...all });
    for (const { ReceiptHandle } of Messages) await sqs.deleteMessage({ QueueUrl, ReceiptHandle });
    return Messages;
  };
  return {
    events,
    sqs,
    sns,
    take,
    bodies: async (queue: string) => (await take(queue)).map(({ Body }) => Body!),
    /** Creates a rule with its targets. */
    rule: async (
      EventBusName: string,
      Name: string,
      pattern: object,
      ...targets: readonly Omit<Target, 'Id'>[]
    ) => {
      await events.putRule({ EventBusName, Name, EventPattern: JSON.stringify(pattern) });
      const Targets = targets.map((target, i) => ({ Id: `t${i}`, ...target }));
      if (Targets.length > 0) await events.putTargets({ EventBusName, Rule: Name, Targets });
    },
    /** Puts one event of the source `shop`, and returns its id. */
    put: async (EventBusName: string, detail: object | string = {}, more: PutEventsRequestEntry = {}) => {
      const Detail = typeof detail === 'string' ? detail : JSON.stringify(detail);
      const { Entries } = await events.putEvents({
        Entries: [{ EventBusName, Source: 'shop', DetailType: 'order', Detail, ...more }],
      });
      if (Entries?.[0]?.EventId === undefined) throw new Error(Entries?.[0]?.ErrorMessage);
      return Entries[0].EventId;
    },
    /** Creates an API destination with an API key, and returns its ARN. */
    destination: async (Name: string, InvocationEndpoint: string) => {
      const AuthParameters = { ApiKeyAuthParameters: { ApiKeyName: 'x-key', ApiKeyValue: 'hush' } };
      const { ConnectionArn } = await events.createConnection({
        Name,
        AuthorizationType: 'API_KEY',
        AuthParameters,
      });
      return (
        await events.createApiDestination({ Name, ConnectionArn, InvocationEndpoint, HttpMethod: 'POST' })
      ).ApiDestinationArn!;
    },
    close: () => [events, sqs, sns].forEach((client) => client.destroy()),
  };
}

interface SeenRequest {
  readonly method: string;
  readonly url: string;
  readonly headers: IncomingHttpHeaders;
  readonly body: string;
}

/** A loopback server that records its requests. `/token` gives OAuth tokens, and the status 0 leaves a request unanswered. */
export async function startReceiver() {
  const server = createServer((request, response) => {
    void request.toArray().then(
      (chunks) => {
        const { method = '', url = '', headers } = request;
        const count = receiver.requests.push({
          method,
          url,
          headers,
          body: Buffer.concat(chunks).toString(),
        });
        if (url === '/token')
          response.end(JSON.stringify({ access_token: `token-${count}`, expires_in: 3600 }));
        else if (receiver.status !== 0) response.writeHead(receiver.status, receiver.headers).end();
      },
      () => undefined,
    );
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const receiver = {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    status: 200,
    headers: {} as Record<string, string>,
    requests: [] as SeenRequest[],
    close: () => server.close().closeAllConnections(),
  };
  return receiver;
}
