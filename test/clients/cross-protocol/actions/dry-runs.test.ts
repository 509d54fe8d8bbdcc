/* What a dry run may tell, what it refuses, and how the command line shows it. */
import { afterEach, describe, expect, it } from 'vitest';
import { channelName } from '../../../../src/core/channel-name.ts';
import { runCli } from '../../../support/broker/cli.ts';
import { urlOf, useServer } from '../../../support/broker/server.ts';
import { AdminApi } from '../../../support/protocol-helpers/admin-api.ts';
import { amqp } from '../../../support/uniform-clients/amqp.ts';
import type { Client, Protocol } from '../../../support/uniform-clients/client.ts';
import { kafka } from '../../../support/uniform-clients/kafka.ts';
import { requestsTo } from '../../../support/uniform-clients/kafka-requests.ts';
import { act, checked, dryRun, wordsOf, type Action } from './reports.ts';

describe('with access rules', () => {
  const everything = {
    Queues: true,
    EventsStore: true,
    Events: true,
    Commands: true,
    Queries: true,
    Read: true,
  };
  const policyData = JSON.stringify([
    { ClientID: 'admin', Channel: '.*', ...everything, Write: true },
    { ClientID: 'team', Channel: 'sqs.team.*', ...everything, Write: true },
    { ClientID: 'reader', Channel: 'sqs.team.*', ...everything },
  ]);
  const server = useServer({
    alone: true,
    config: { store: { engine: 'memory' }, authorization: { enable: true, policyData } },
  });
  const as = (user: string): AdminApi => new AdminApi(server(), user);
  const audited = async (): Promise<string> => JSON.stringify(await as('admin').call('GET', 'audit'));

  it('counts what the caller may not see, and names none of it', async () => {
    await as('team').create('sqs-queue', { name: 'team-dead' });
    await as('admin').create('sqs-queue', {
      name: 'payroll',
      deadLetter: { queue: 'team-dead', maxReceiveCount: 1 },
    });
    const deletion = { action: 'delete', kind: 'sqs-queue', id: 'team-dead' } as const;
    const report = await dryRun(as('team'), deletion);
    expect(report).toMatchObject({
      details: ['1 resource that you may not see will have no queue for dead letters.'],
      dependents: [],
      dependentsTotal: 1,
    });
    expect(JSON.stringify([report, await act(as('team'), deletion)])).not.toContain('payroll');
    await expect(dryRun(as('team'), { ...deletion, id: 'payroll' })).rejects.toThrow(
      "404 There is no sqs-queue 'payroll'.",
    );
  });

  it('is not audited as its action, but its refusal is audited', async () => {
    await as('admin').create('sqs-queue', { name: 'team-kept' });
    const key = { kind: 'sqs-queue', id: 'team-kept' };
    const before = await audited();
    await dryRun(as('team'), { action: 'delete', ...key });
    await dryRun(as('team'), { action: 'purge', ...key });
    await dryRun(as('team'), { action: 'update', ...key, definition: { tags: { a: 'b' } } });
    await dryRun(as('team'), { action: 'create', kind: 'sqs-queue', definition: { name: 'team-new' } });
    await as('team').create('sqs-queue', { name: 'team-kept' });
    expect(await audited()).toBe(before);
    await expect(dryRun(as('reader'), { action: 'delete', ...key })).rejects.toThrow(/^403 /);
    expect(await audited()).toMatch(/"denied"[^}]*"reader"|"reader"[^}]*"denied"/);
  });
});

describe('on a broker with declarations and clients', () => {
  const server = useServer({
    config: { store: { engine: 'memory' }, connectors: { aws: { queues: [{ name: 'declared' }] } } },
  });
  const api = (): AdminApi => new AdminApi(server());
  const clients: Client[] = [];
  afterEach(() => {
    for (const client of clients.splice(0)) client.cut();
  });
  async function connect<C extends Client>(protocol: Protocol<C>): Promise<C> {
    const client = await protocol.connect({ port: (listener) => server().address(listener).port });
    clients.push(client);
    return client;
  }
  async function expectRefusal(action: Action, expected: RegExp): Promise<void> {
    const planned = await dryRun(api(), action).then(wordsOf, String);
    expect(planned).toMatch(expected);
    expect(await act(api(), action).then(wordsOf, String)).toEqual(planned);
  }

  it('says that a file declares the resource', async () => {
    const { out } = await runCli(server(), ['resources', 'delete', 'sqs-queue', 'declared']);
    expect(out).toBe(
      "Deleted SQS queue 'declared'.\nIt is declared in the broker's configuration, so applying that again can undo this.\n",
    );
  });

  it("refuses what the action refuses because of a client: another connection's exclusive queue", async () => {
    const { channel } = await connect(amqp);
    await channel.assertQueue('own', { exclusive: true, durable: false });
    await expectRefusal({ action: 'delete', kind: 'amqp-queue', id: '%2F/own' }, /412 .*exclusive access/);
    await expectRefusal(
      { action: 'create', kind: 'amqp-queue', definition: { name: 'own', durable: false } },
      /412 .*exclusive access/,
    );
  });

  it('refuses what the action refuses because of a client: a group with a member', async () => {
    const client = await connect(kafka);
    await client.create('joined');
    const send = await requestsTo(client, 'joined', 'coordinator');
    await send('ConsumerGroupHeartbeat', 1, {
      groupId: 'busy',
      memberId: 'a',
      memberEpoch: 0,
      rebalanceTimeoutMs: 60_000,
      subscribedTopicNames: ['joined'],
      topicPartitions: [],
    });
    await expectRefusal({ action: 'delete', kind: 'kafka-group', id: 'busy' }, /412 .*has members/);
  });

  it('says which records of a Kafka topic an open transaction keeps', async () => {
    const client = await connect(kafka);
    await client.create('open');
    await client.send('open', [{ body: 'a' }]);
    await (await client.begin()).send('open', [{ body: 'b' }, { body: 'c' }]);
    expect(wordsOf(await checked(server(), { action: 'purge', kind: 'kafka-topic', id: 'open' }))).toEqual([
      "This deletes 1 record from Kafka topic 'open'.",
      '2 records will stay from the start of an open transaction on.',
    ]);
  });

  it.each([
    [
      { action: 'delete', kind: 'sqs-queue' },
      "400 The dry run of 'delete' takes the fields kind, id, [ifEmpty]; or queue.",
    ],
    [
      { action: 'create', kind: 'sqs-queue', definition: { name: 'q' }, inFlight: true },
      '400 The dry run of',
    ],
    [{ action: 'create', kind: 'sqs-queue', definition: { name: 'a b' } }, '400 '],
    [{ action: 'create', kind: 'sqs-queue', definition: { nam: 'q' } }, '400 Invalid sqs-queue'],
    [{ action: 'create', kind: 'nothing', definition: {} }, '400 There are no resources of the kind'],
    [{ action: 'delete', kind: 'scheduler-group', id: 'default' }, '400 '],
    [{ action: 'purge', kind: 'scheduler-group', id: 'default' }, '400 Cannot purge'],
    [{ action: 'delete', queue: 'missing' }, "404 Queue 'missing' does not exist."],
    [{ action: 'purge', queue: 'missing' }, "404 Queue 'missing' does not exist."],
  ])('refuses %j', async (body, expected) => {
    await expect(api().call('POST', 'dry-runs', body)).rejects.toThrow(expected);
  });

  it('answers 200 in place of 201 for a resource that existed, and without a report as before', async () => {
    const call = (method: string, path: string, body?: object) =>
      fetch(`${urlOf(server(), 'api')}/api/v1/resources/native-queue${path}`, {
        method,
        ...(body && { headers: { 'content-type': 'application/json' }, body: JSON.stringify(body) }),
      });
    expect((await call('POST', '', { name: 'twice' })).status).toBe(201);
    expect((await call('POST', '', { name: 'twice' })).status).toBe(200);
    expect(await (await call('POST', '/twice/purge', {})).json()).toEqual({
      purged: { ready: 0, delayed: 0, inFlight: 0 },
    });
    expect((await call('DELETE', '/twice')).status).toBe(204);
  });

  it.each([
    ['resources delete native-queue NAME', "This deletes queue 'NAME' with 2 messages."],
    ['queues delete NAME', "This deletes queue 'NAME' with 2 messages."],
    ['resources purge native-queue NAME', "This deletes 2 messages from queue 'NAME'."],
    ['purge NAME', "This deletes 2 messages from queue 'NAME'."],
  ])('`polymq %s` prints the dry run, needs --yes, and then prints the report', async (line, words) => {
    const name = line.replaceAll(' ', '-');
    const args = line.replace('NAME', name).split(' ');
    const planned = words.replace('NAME', name);
    await api().send(name, 2);
    expect(await runCli(server(), [...args, '--dry-run', '--yes'])).toMatchObject({
      code: 0,
      out: `${planned}\n`,
    });
    expect(await runCli(server(), args)).toMatchObject({ code: 2, error: expect.stringContaining(planned) });
    expect(await server().broker.peek(channelName(name), 10)).toHaveLength(2);
    expect(await runCli(server(), [...args, '--yes'])).toMatchObject({
      code: 0,
      out: `${planned.replace('This deletes', 'Deleted')}\n`,
    });
  });

  it('creates, and removes a tag, from the command line', async () => {
    const run = async (line: string): Promise<string> =>
      (await runCli(server(), `resources ${line}`.split(' '))).out;
    expect(await run('create sqs-queue cli --dry-run')).toBe("This creates SQS queue 'cli'.\n");
    expect(await run('create sqs-queue cli -s tags.team=a')).toMatch(/^Created SQS queue 'cli'.\n/);
    expect(await run('create sqs-queue cli')).toMatch(/^SQS queue 'cli' already exists. Changed nothing.\n/);
    expect(await run('update sqs-queue cli --unset tags.team --dry-run')).toContain(
      'tags.team will be removed',
    );
    expect(await run('update sqs-queue cli --unset tags.team')).toContain('tags.team was removed');
  });
});
