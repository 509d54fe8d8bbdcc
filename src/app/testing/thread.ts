import { parentPort, type MessagePort } from 'node:worker_threads';
import { parseExactJson, stringifyExactJson } from '../../base/exact-json.ts';
import { ExpectationFailed } from '../../ops/test-api/expectation-failed.ts';
import { startHostedBroker, type HostedBroker } from './hosted-broker.ts';
import { containConnectionErrors } from '../../transport/net/connection-scope.ts';

export interface Call {
  readonly id: number;
  readonly method: 'start' | keyof HostedBroker['methods'];
  readonly input: unknown;
}

export interface Answer {
  readonly id: number;
  readonly result?: unknown;
  readonly error?: { readonly message: string; readonly details?: object };
}

export interface Warning {
  readonly warning: string;
}

// Any other error ends the thread, whose parent reports it.
containConnectionErrors((_, error) => {
  throw error;
});

/** The entry of the thread that runs the test brokers. Each port that it is sent belongs to one broker. */
parentPort?.on('message', (port: MessagePort) => {
  let broker: HostedBroker | undefined;
  const run = async ({ method, input }: Call): Promise<unknown> => {
    if (method !== 'start') return broker?.methods[method](input);
    broker = await startHostedBroker(input, (warning) =>
      port.postMessage(JSON.stringify({ warning } satisfies Warning)),
    );
    return { env: broker.env, endpoints: broker.endpoints, ports: broker.ports };
  };
  port.on('message', (text: string) => {
    const call = parseExactJson(text) as Call;
    void run(call)
      .then(
        (result): Answer => ({ id: call.id, result }),
        (error: unknown): Answer => ({ id: call.id, error: errorOf(error) }),
      )
      .then((answer) => port.postMessage(stringifyExactJson(answer)));
  });
});

function errorOf(error: unknown): NonNullable<Answer['error']> {
  const message = error instanceof Error ? error.message : String(error);
  return error instanceof ExpectationFailed ? { message, details: error.details } : { message };
}
