import { setTimeout } from 'node:timers/promises';

type Json = Record<string, unknown>;

/** The ports of the broker under test. Its user is `guest`. */
export interface Ports {
  readonly port: number;
  readonly managementPort: number;
}

const LOCAL = { 'src-uri': 'amqp://', 'dest-uri': 'amqp://' };
const QUEUES = { ...LOCAL, 'src-queue': 'a', 'dest-queue': 'b' };
/** The fields whose values differ from run to run, or from broker to broker. Only their type is kept. */
const VARYING = [
  'node',
  'timestamp',
  'shovelled-by',
  'x-shovelled-timestamp',
  'remaining_unacked',
  'pending',
];

const INVALID: Readonly<Record<string, Json>> = {
  nothing: {},
  'no source': LOCAL,
  'two sources': { ...QUEUES, 'src-exchange': 'amq.topic' },
  'two destinations': { ...QUEUES, 'dest-exchange': 'amq.topic' },
  'an unknown key': { ...QUEUES, colour: 'red' },
  'an unknown ack mode': { ...QUEUES, 'ack-mode': 'later' },
  'a count without acks': { ...QUEUES, 'ack-mode': 'no-ack', 'src-delete-after': 3 },
  'a bad count': { ...QUEUES, 'src-delete-after': 'soon' },
  'a bad prefetch': { ...QUEUES, 'src-prefetch-count': 'many' },
  'a bad URI': { ...QUEUES, 'dest-uri': 'http://127.0.0.1' },
  'an unknown property': { ...QUEUES, 'dest-publish-properties': { colour: 'red' } },
  'a missing virtual host': { ...QUEUES, 'dest-uri': 'amqp:///missing' },
};

/** Creates, reads, restarts and deletes shovels through the management API, and returns the answers by name. */
export async function runProbes({ port, managementPort }: Ports): Promise<Json> {
  const answers: Json = {};
  const call = async (
    method: string,
    path: string,
    input?: unknown,
  ): Promise<{ status: number; body: unknown }> => {
    const response = await fetch(`http://127.0.0.1:${managementPort}/api/${path}`, {
      method,
      headers: { authorization: `Basic ${btoa('guest:guest')}`, 'content-type': 'application/json' },
      ...(input !== undefined && { body: JSON.stringify(input) }),
    });
    const text = (await response.text()).replaceAll(`:${port}`, ':PORT');
    const body = JSON.parse(text || 'null', (key, value: unknown) =>
      VARYING.includes(key) ? typeof value : value,
    );
    return { status: response.status, body };
  };
  const note = async (name: string, ...request: Parameters<typeof call>): Promise<void> =>
    void (answers[name] = await call(...request));
  const until = async (pattern: RegExp, ...request: Parameters<typeof call>): Promise<unknown> => {
    for (let tries = 0; ; tries++) {
      const answer = await call(...request);
      if (tries === 1000 || pattern.test(JSON.stringify(answer))) return answer;
      await setTimeout(10);
    }
  };
  const put = (name: string, value: Json) => call('PUT', `parameters/shovel/%2F/${name}`, { value });
  const started = () => until(/"running"/, 'GET', 'shovels/%2F');
  const publish = (exchange: string, key: string, properties: Json = {}) =>
    call('POST', `exchanges/%2F/${exchange}/publish`, {
      routing_key: key,
      properties,
      payload: 'hello',
      payload_encoding: 'string',
    });
  const take = (queue: string) =>
    until(/hello/, 'POST', `queues/%2F/${queue}/get`, {
      count: 1,
      ackmode: 'ack_requeue_false',
      encoding: 'auto',
    });
  const remote = `amqp://guest:guest@127.0.0.1:${port}`;

  await note('no shovels', 'GET', 'shovels');
  for (const [name, value] of Object.entries(INVALID)) answers[`refuses ${name}`] = await put('bad', value);
  await note('status of a missing shovel', 'GET', 'shovels/vhost/%2F/none');
  await note('restart of a missing shovel', 'DELETE', 'shovels/vhost/%2F/none/restart');
  await note('deletion of a missing shovel', 'DELETE', 'shovels/vhost/%2F/none');
  await note('shovels of a missing virtual host', 'GET', 'shovels/missing');

  answers['creation'] = await put('one', QUEUES);
  answers['replacement'] = await put('one', {
    ...QUEUES,
    'dest-add-forward-headers': true,
    'dest-add-timestamp-header': true,
  });
  await started();
  await note('status', 'GET', 'shovels/vhost/%2F/one');
  await note('parameter', 'GET', 'parameters/shovel/%2F/one');
  await note('parameters', 'GET', 'parameters/shovel');
  await note('all shovels', 'GET', 'shovels');
  await note('shovels of a virtual host', 'GET', 'shovels/%2F');
  answers['exported'] = ((await call('GET', 'definitions')).body as Json)['parameters'];
  await publish('amq.default', 'a', { headers: { colour: 'red' }, message_id: 'm1' });
  answers['forward headers'] = await take('b');
  await note('restart', 'DELETE', 'shovels/vhost/%2F/one/restart');
  await started();
  await note('deletion', 'DELETE', 'shovels/vhost/%2F/one');
  await note('parameter after the deletion', 'GET', 'parameters/shovel/%2F/one');

  await call('POST', 'bindings/%2F/e/amq.direct/q/b', { routing_key: 'new' });
  await put('two', {
    'src-uri': [`${remote}/%2F?heartbeat=20`],
    'src-exchange': 'amq.topic',
    'src-exchange-key': 'eu.#',
    'dest-uri': remote,
    'dest-exchange': 'amq.direct',
    'dest-exchange-key': 'new',
    'dest-add-forward-headers': true,
    'dest-publish-properties': { delivery_mode: 2, app_id: 'mover' },
  });
  await started();
  await note('status between exchanges', 'GET', 'shovels/vhost/%2F/two');
  await publish('amq.topic', 'eu.de');
  answers['message between exchanges'] = await take('b');
  await note('deletion of the parameter', 'DELETE', 'parameters/shovel/%2F/two');

  await put('three', { ...QUEUES, 'src-queue': 'absent', 'src-predeclared': true, 'reconnect-delay': 60 });
  answers['status without its queue'] = await until(/"terminated"/, 'GET', 'shovels/%2F');
  await call('DELETE', 'parameters/shovel/%2F/three');

  for (let i = 0; i < 3; i++) await publish('amq.default', 'a');
  await put('four', { ...QUEUES, 'src-delete-after': 2 });
  answers['parameter after its count'] = await until(/404/, 'GET', 'parameters/shovel/%2F/four');
  answers['a message is left after the count'] = JSON.stringify(await take('a')).includes('hello');
  return answers;
}
