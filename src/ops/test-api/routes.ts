import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import { parseExactJson, stringifyExactJson } from '../../base/exact-json.ts';
import { isJsonTooDeep, JSON_DEPTH_MAX } from '../../base/json-depth.ts';
import { BrokerError } from '../../core/errors.ts';
import type { ApiClients } from '../api/requests/clients.ts';
import { whileConnected } from '../api/requests/connected.ts';
import type { Json } from '../api/responses/json.ts';
import type { TraceParts } from '../api/messages/trace.ts';
import type { TestApi } from './test-api.ts';
import { ExpectationFailed } from './expectation-failed.ts';
import { reportOf } from './report.ts';
import { traceOf } from './trace-query.ts';
import type { Routes } from '../api/security/declared-routes.ts';
import type { FaultApi } from './fault-api.ts';

const FAILURE_STATUS = { timeout: 408, 'unexpected-message': 409 } as const;

/** Adds the test API under `/api/v1/test`, for administrators only. Its JSON keeps large integers exact. */
export function addTestApi(
  app: FastifyInstance,
  clients: ApiClients,
  testApi: TestApi,
  tracing: TraceParts | undefined,
): void {
  void app.register(
    async (scope) => {
      // `curl -d` and `fetch` label JSON as a form or as text. The browser guard keeps other sites' forms out.
      scope.removeAllContentTypeParsers();
      scope.addContentTypeParser('*', { parseAs: 'string' }, async (_request: unknown, text: string) =>
        parseBody(text),
      );
      // A hook, because the admin API's own hook would replace a serializer of the scope.
      scope.addHook('preSerialization', (_request, reply, payload, next) => {
        reply.serializer(stringifyExactJson);
        next(null, payload);
      });
      testRoutes(scope, clients, testApi);
      faultRoutes(scope, testApi.faults);
      if (tracing !== undefined) traceRoutes(scope, clients, testApi, tracing);
    },
    { prefix: '/api/v1/test' },
  );
}

function testRoutes(scope: Routes<'/api/v1/test'>, clients: ApiClients, testApi: TestApi): void {
  scope.post('/reset', async ({ body }) => (await testApi.reset(body)) ?? {});
  scope.get('/clock', async (): Promise<Json<'Clock'>> => testApi.now());
  scope.post('/clock', async ({ body }): Promise<Json<'Clock'>> => testApi.advance(body));
  scope.post(
    '/wait',
    waiting(clients, (body, signal) => testApi.waitForMessage(body, signal)),
  );
  scope.post(
    '/expect-no-message',
    waiting(clients, (body, signal) => testApi.expectNoMessage(body, signal)),
  );
  scope.post(
    '/consumer',
    waiting(clients, (body, signal) => testApi.waitForConsumer(body, signal)),
  );
  scope.post(
    '/idle',
    waiting(clients, (body, signal) => testApi.waitUntilIdle(body, signal)),
  );
}

function traceRoutes(
  scope: Routes<'/api/v1/test'>,
  clients: ApiClients,
  testApi: TestApi,
  tracing: TraceParts,
): void {
  const parts = { ...tracing, checkChannel: (channel: string) => testApi.checkTraced(channel) };
  scope.post('/trace', async (request) => traceOf(request.body, clients.clientOf(request), parts));
  scope.get('/report', async (request) => reportOf(clients.clientOf(request), tracing));
}

/** The handler of a wait, which ends when its client goes away or its token ends. */
function waiting(
  clients: ApiClients,
  wait: (body: unknown, signal: AbortSignal) => Promise<Json<'FoundMessage'> | Json<'Done'> | undefined>,
) {
  return async (request: FastifyRequest, reply: FastifyReply): Promise<unknown> => {
    // Conditions in the address would be ignored, and a wait without conditions matches every message.
    if (Object.keys(request.query as object).length > 0)
      throw new BrokerError(
        'invalid-argument',
        'A wait takes no query parameters. Send its fields as a JSON body.',
      );
    const gone = new AbortController();
    let refusal: BrokerError | undefined;
    const forget = clients.watch(request, (ended) => {
      refusal = ended;
      gone.abort();
    });
    try {
      return (
        (await whileConnected<unknown>(
          request.raw.socket,
          () => gone.abort(),
          () => wait(request.body, gone.signal),
        )) ?? {}
      );
    } catch (error) {
      if (refusal !== undefined) throw refusal;
      if (!(error instanceof ExpectationFailed)) throw error;
      void reply.status(FAILURE_STATUS[error.kind]);
      return { error: error.kind, message: error.message, ...error.details };
    } finally {
      forget();
    }
  };
}

function parseBody(text: string): unknown {
  if (text.trim() === '') return {};
  if (isJsonTooDeep(text))
    throw new BrokerError('invalid-argument', `the body: is nested deeper than ${JSON_DEPTH_MAX} levels`);
  try {
    return parseExactJson(text);
  } catch {
    throw new BrokerError('invalid-argument', 'the body: is not valid JSON');
  }
}

/** The routes under `/api/v1/test/faults` and `/api/v1/test/outage`. */
function faultRoutes(scope: Routes<'/api/v1/test'>, faults: FaultApi): void {
  scope.post('/faults', async (request, reply) =>
    reply.status(201).send((await faults.addChecked(request.body)) satisfies Json<'Fault'>),
  );
  scope.post('/outage', async ({ body }) => faults.startOutage(body).then(() => ({})));
  scope.delete('/outage', async (_request, reply) => {
    await faults.endOutage();
    return reply.status(204).send();
  });
  scope.get('/faults', async (): Promise<Json<'FaultList'>> => ({ faults: faults.list() }));
  scope.delete<{ Params: { id: string } }>('/faults/:id', async (request, reply) => {
    faults.remove(request.params.id);
    return reply.status(204).send();
  });
  scope.delete('/faults', async (_request, reply) => {
    faults.clear();
    return reply.status(204).send();
  });
}
