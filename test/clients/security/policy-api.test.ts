import { describe, expect, it } from 'vitest';
import { urlOf } from '../../support/broker/server.ts';
import { as, log, queue } from './native-calls.ts';
import { Denied, useRuledServer } from './policy-cases.ts';

const server = useRuledServer();

async function ask(method: string, path: string, body?: object): Promise<Record<string, unknown>> {
  const answer = await fetch(`${urlOf(server().running, 'api')}${path}`, {
    method,
    headers: {
      'x-client-id': 'somebody',
      ...(body === undefined ? {} : { 'content-type': 'application/json' }),
    },
    ...(body === undefined ? {} : { body: JSON.stringify(body) }),
  });
  const text = await answer.text();
  if (answer.status === 403)
    throw new Denied({ status: 403, error: (JSON.parse(text) as { error: string }).error });
  if (!answer.ok) throw new Error(`${answer.status} ${text}`);
  return text.startsWith('{') ? (JSON.parse(text) as Record<string, unknown>) : {};
}

const change = (...changes: Parameters<ReturnType<typeof server>['running']['broker']['change']>[0]) =>
  server().running.broker.change(changes);
async function prepare(): Promise<void> {
  const { broker } = server().running;
  for (const channel of ['q', 'to'].map(as)) await change({ do: 'create-queue', channel, ifMissing: true });
  await change({ do: 'create-log', channel: as('l'), ifMissing: true });
  await broker.send([{ channel: as('q'), body: Buffer.from('x') }], { form: 'send' });
  for (const { alias } of broker.aliases()) await change({ do: 'remove-alias', alias });
}

describe('the admin API', () => {
  it('lists leave out what a client has no right to', async () => {
    server().allowAll();
    await prepare();
    await change({ do: 'create-log', channel: as('l-unseen'), ifMissing: true });
    await change({ do: 'set-alias', alias: as('to-alias'), channel: as('to') });
    server().allow([queue('q', 'Write'), log('l', 'Read')]);
    const named = async (list: string): Promise<unknown> =>
      ((await ask('GET', `/api/v1/${list}`))[list] as { channel: string }[]).map(({ channel }) => channel);
    expect(await named('queues')).toEqual(['q']);
    expect(await named('logs')).toEqual(['l']);
    expect(await named('channels')).toEqual(['l', 'q']);
    expect(await named('resources')).toEqual(['l', 'q']);
    expect(await named('aliases')).toEqual([]);
    expect(await ask('GET', '/api/v1/resources?sort=ready')).toMatchObject({
      total: 2,
      counts: { 'native-queue': 1, alias: 0 },
    });
  });

  it('leaves out of the topology and the links what a client has no right to', async () => {
    server().allowAll();
    for (const name of ['seen', 'unseen']) await ask('POST', '/api/v1/resources/sqs-queue', { name });
    await ask('POST', '/api/v1/resources/sns-topic', { name: 'seen' });
    for (const name of ['seen', 'unseen', 'unseen-and-missing'])
      await ask('POST', '/api/v1/resources/sns-subscription', { topic: 'seen', queue: name });
    await ask('PATCH', '/api/v1/resources/sqs-queue/unseen', {
      deadLetter: { queue: 'seen', maxReceiveCount: 1 },
    });
    server().allowMatching('s[qn]s\\.seen');
    expect(await ask('GET', '/api/v1/topology')).toMatchObject({
      nodes: [{ id: 'sns-topic:seen', problems: [] }, { id: 'sqs-queue:seen' }],
      edges: [{ from: 'sns-topic:seen', to: 'sqs-queue:seen' }],
      total: 2,
    });
    expect(await ask('GET', '/api/v1/resources/sqs-queue/seen')).toMatchObject({
      related: [{ kind: 'sns-subscription' }],
    });
    await expect(ask('GET', '/api/v1/topology?focus=sqs-queue:unseen')).rejects.toThrow('404');
  });
});
