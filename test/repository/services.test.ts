// The names and encodings of the services are those of the previous release, and a node announces each. See docs/adr/0104.
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { serialize } from 'node:v8';
import { expect, it } from 'vitest';
import { declaredServices } from '../../src/app/cluster/declared-services.ts';
import { announces, withFeatures } from '../../src/cluster/features.ts';
import { KafkaError } from '../../src/connectors/kafka/wire/errors.ts';
import { SINGLE_NODE, type NodeBus } from '../../src/core/ports/node-bus.ts';
import { LOCAL_PLACEMENT, ON_CONTROLLER, type Placement } from '../../src/core/ports/placement.ts';
import { PREVIOUS_RELEASE } from '../../src/core/ports/releases.ts';
import { AmqpError } from '../../src/transport/amqp10/types/errors.ts';

const SOURCE = join(import.meta.dirname, '../../src');
const services = await declaredServices();

/** A value, and its bytes as the previous release writes them. */
type Encoded = readonly [value: unknown, bytes: string | Uint8Array];

const JSON_VALUE: Encoded = [{ a: [1, 'b'] }, '{"a":[1,"b"]}'];
const KEY: Encoded = ['a "key"', 'a "key"'];
const NO_BYTES: Encoded = [undefined, ''];
const YES: Encoded = [true, '\x01'];
const OPS = [
  'audit',
  'backup',
  'connections',
  'groups',
  'history',
  'problems',
  'routes',
  'storage-quotas',
  'trace',
  'trace-search',
  'usage',
  'watch',
];
const KAFKA_CALL = [1, 'counts', new Map([[1, 2n]])];
const DELIVERY: Encoded = [{ address: 'to', payload: Buffer.from('body') }, '\x02tobody'];

type Exchange = readonly [name: string, target: 'node' | 'leader', request: Encoded, answer: Encoded];

const EXCHANGES: readonly Exchange[] = [
  ...OPS.map((name): Exchange => [`ops.${name}`, 'node', JSON_VALUE, JSON_VALUE]),
  ['routes-declared', 'leader', NO_BYTES, NO_BYTES],
  ['admin.resources', 'leader', [[{}, { do: 'kinds' }], '[{},{"do":"kinds"}]'], [null, 'null']],
  ['outbox.search', 'leader', JSON_VALUE, YES],
  ['amqp.nodes', 'node', [['ping', null], '["ping",null]'], [null, 'null']],
  ['amqp.nodes', 'leader', JSON_VALUE, NO_BYTES],
  ['aws-admin-publish', 'leader', JSON_VALUE, JSON_VALUE],
  ['aws-fifo-publish', 'leader', JSON_VALUE, JSON_VALUE],
  ['aws-replay-progress', 'leader', JSON_VALUE, JSON_VALUE],
  ['aws-destination-turn', 'leader', KEY, [5, '5']],
  ['kafka.shared-logs', 'node', JSON_VALUE, JSON_VALUE],
  ['servicebus-use', 'leader', KEY, NO_BYTES],
  ['native.amqp10-durables', 'node', KEY, YES],
  ['native.amqp10-dynamic-nodes', 'node', DELIVERY, NO_BYTES],
  [
    'native.amqp10-dynamic-nodes',
    'node',
    DELIVERY,
    [new AmqpError('amqp:not-found', 'Gone'), '["amqp:not-found","Gone"]'],
  ],
  ['kafka.coordinators', 'leader', [KAFKA_CALL, serialize(KAFKA_CALL)], [7, serialize({ result: 7 })]],
  [
    'kafka.coordinators',
    'leader',
    [KAFKA_CALL, serialize(KAFKA_CALL)],
    [new KafkaError(25, 'Unknown'), serialize({ code: 25, message: 'Unknown' })],
  ],
];

type Answerer = (body: Uint8Array, ...context: never[]) => Promise<Uint8Array>;

/** Either kind of service, without the types of its calls. */
interface AnyService {
  serve(
    carrier: NodeBus | Placement,
    handler: (request: unknown) => unknown,
  ): { ask(target: unknown, request: unknown): Promise<unknown> };
  ask?(bus: NodeBus, node: string, request: unknown): Promise<unknown>;
}

const targetOf = (service: object): string => ('askAll' in service ? 'node' : 'leader');

/** Makes one call to a handler on another node. Returns what each side has got, and the bytes between them. */
async function exchange([name, target, [request], [answer]]: Exchange) {
  const service = services.find(
    (one) => one.name === name && targetOf(one) === target,
  ) as unknown as AnyService;
  const seen: Record<string, unknown> = {};
  let answerer: Answerer;
  const serve = (given: Answerer): (() => void) => {
    answerer = given;
    return () => undefined;
  };
  const carry = async (body: Uint8Array): Promise<Uint8Array> => {
    seen['requestBytes'] = Buffer.from(body);
    return (seen['answerBytes'] = Buffer.from(await answerer(body)));
  };
  const handler = (got: unknown): unknown => {
    seen['request'] = got;
    if (answer instanceof Error) throw answer;
    return answer;
  };
  const bus: NodeBus = {
    ...SINGLE_NODE,
    serve: (_, given) => serve(given),
    request: (_node, _service, body) => carry(body),
  };
  const placement: Placement = {
    ...LOCAL_PLACEMENT,
    serve: (_, handlers) => serve(handlers.call!.bind(handlers)),
    call: (_name, _target, body) => carry((body as () => Uint8Array)()),
  };
  const served = service.serve(target === 'node' ? bus : placement, handler);
  const asked = service.ask?.(bus, 'other', request) ?? served.ask(ON_CONTROLLER, request);
  seen['answer'] = await asked.catch((error: unknown) => error);
  return seen;
}

it.each(EXCHANGES)('the service %s of a %s keeps its encodings', async (...given) => {
  const [, , [request, requestBytes], [answer, answerBytes]] = given;
  expect(await exchange(given)).toEqual({
    request,
    requestBytes: Buffer.from(requestBytes),
    answer,
    answerBytes: Buffer.from(answerBytes),
  });
});

it('the services that are dated to the previous release are those that it has', () => {
  const released = services.filter(({ since }) => since === PREVIOUS_RELEASE);
  expect(new Set(released.map((one) => `${one.name} ${targetOf(one)}`))).toEqual(
    new Set(EXCHANGES.map(([name, target]) => `${name} ${target}`)),
  );
});

it('a node announces every service that the source declares, and what the previous release checks', () => {
  const declarations = readdirSync(SOURCE, { recursive: true, encoding: 'utf8' })
    .filter((file) => /(?<!\.test)\.ts$/.test(file))
    .flatMap((file) => readFileSync(join(SOURCE, file), 'utf8').match(/= declareService\b/g) ?? []);
  expect(services).toHaveLength(declarations.length);
  expect(new Set(services.map((one) => `${one.name} ${targetOf(one)}`)).size).toBe(services.length);
  const member = { id: 'a', about: withFeatures({}, services) };
  const needed = [...services.map(({ name }) => name), 'lease.witness', 'outbox.routing', 'numbered-calls'];
  expect(needed.filter((feature) => !announces(member, feature))).toEqual([]);
});
