/* Requests through the AWS SDK. */
import { EventBridge } from '@aws-sdk/client-eventbridge';
import { Scheduler } from '@aws-sdk/client-scheduler';
import { SNS } from '@aws-sdk/client-sns';
import { SQS } from '@aws-sdk/client-sqs';
import type { Audit } from '../../../src/connectors/kit/access/declarations.ts';
import { callHttp } from '../http.ts';
import { format, step, type Protocol, type Step } from '../sample.ts';
import type { Caller } from '../scene.ts';

const REGION = 'kubemq';

export const arn = (service: string, name: string): string =>
  `arn:aws:${service}:${REGION}:000000000000:${name}`;

/** With a region, credentials and a defaults mode, the SDK does not look for a metadata server. */
const configOf = (caller: Caller) => ({
  endpoint: `http://127.0.0.1:${caller.port('aws')}`,
  region: REGION,
  credentials: { accessKeyId: caller.user, secretAccessKey: caller.password },
  defaultsMode: 'legacy' as const,
  maxAttempts: 1,
});

type Methods = Record<string, (input: object) => Promise<unknown>>;

function service(Client: new (config: ReturnType<typeof configOf>) => object) {
  const clients = new Map<string, object>();
  return (operation: string, request: object = {}): Step =>
    step(operation, request, async (caller, input) => {
      const key = `${caller.port('aws')} ${caller.user}`;
      if (!clients.has(key)) clients.set(key, new Client(configOf(caller)));
      const method = operation.replace(/^./, (first) => first.toLowerCase());
      const answer = await (clients.get(key) as Methods)[method]!(input);
      if (/"Failed":\[\{|"FailedEntryCount":[1-9]/.test(format(answer))) throw new Error(format(answer));
      return answer;
    });
}

export const sqs = service(SQS);
export const sns = service(SNS);
export const events = service(EventBridge);
export const scheduler = service(Scheduler);

/** A request that no installed SDK makes, signed by the SDK's signer. */
export function signed(operation: string, line: string, json?: object): Step {
  return step(operation, { line, body: json }, async (caller, input) => {
    const [method = '', path = ''] = input.line.split(' ');
    const config = configOf(caller);
    const { host, hostname, pathname, protocol, searchParams } = new URL(path, config.endpoint);
    const signingService = operation === 'GetCallerIdentity' ? 'sts' : 'sqs';
    const signer = await new SQS(config).config.signer();
    const { headers } = await signer.sign(
      {
        method,
        protocol,
        hostname,
        path: pathname,
        query: Object.fromEntries(searchParams),
        headers: { host },
        body: JSON.stringify(input.body),
      },
      { signingService },
    );
    return callHttp(caller, 'aws', { ...input, headers });
  });
}

export function declarations(
  operations: Iterable<readonly [string, { readonly access: { readonly audit: Audit } }]>,
): Protocol['operations'] {
  return Object.fromEntries(
    [...operations].map(([name, { access }]) => [name.replace('AWSEvents.', ''), access]),
  );
}

export const explain: NonNullable<Protocol['explain']> = (operation, { channel }) =>
  new RegExp(
    `user/red is not authorized to perform: \\w+:${operation} on resource: \\S*${/(red|shared)\d+./.exec(channel)?.[0] ?? ''}`,
    'i',
  );

export const queue = (QueueName: string, Attributes = {}): Step =>
  sqs('CreateQueue', { QueueName, Attributes, tags: { note: '$secret' } });
export const topic = (Name: string, Attributes = {}): Step =>
  sns('CreateTopic', { Name, Attributes, Tags: [{ Key: 'note', Value: '$secret' }] });
