// What the admin API tells those who manage users: warnings about rights, the audit log, and the end of a live watch.
import { describe, expect, it, onTestFinished } from 'vitest';
import type { Json } from '../../../src/ops/api/responses/json.ts';
import { urlOf, useServer } from '../../support/broker/server.ts';
import { AUTHENTICATION, SOON, User } from '../teams/teams.ts';

const server = useServer({ config: { authentication: AUTHENTICATION } });
const root = new User(server);
const audit = async (query: string) => (await root.api<Json<'AuditList'>>(`GET audit?${query}`)).entries;

describe('a right', () => {
  it('that lacks its prefix, or ends with a comma, gets a warning', async () => {
    await root.sqs.createQueue({ QueueName: 'orders' });
    await root.api('POST resources/native-queue', { name: 'jobs' });
    const read = ['orders', 'jobs', 'later', '*', 'sqs.later', 'sqs.orders,'];
    expect((await root.api<Json<'UserWithSecret'>>('POST users', { name: 'ann', read })).warnings).toEqual([
      expect.stringContaining("'sqs.orders,' ends with a comma"),
      "The right 'orders' does not cover the SQS queue 'orders', whose channel name is 'sqs.orders'.",
    ]);
    expect(await root.api('PATCH users/ann', { grant: { write: ['ord*'] } })).toMatchObject({
      warnings: [expect.stringContaining("'sqs.orders'")],
    });
  });

  it.each([
    ['sqs.watched', '"error":"forbidden"'],
    ['sqs.watch*', 'Nothing that you may read matches'],
    ['*', "You may no longer read 'sqs.watched'"],
  ])('that is revoked is reported to a watch of %s', async (pattern, expected) => {
    const name = `watcher${pattern.length}-${expected.length}`;
    const { QueueUrl } = await root.sqs.createQueue({ QueueName: 'watched' });
    const { secret } = await root.api<Json<'UserWithSecret'>>('POST users', { name, read: ['sqs.watched'] });
    const stop = new AbortController();
    onTestFinished(() => stop.abort());
    const { body } = await fetch(`${urlOf(server(), 'api')}/api/v1/watch?channel=${pattern}`, {
      headers: { authorization: `Bearer ${secret!.token}` },
      signal: stop.signal,
    });
    let text = '';
    body!
      .pipeThrough(new TextDecoderStream())
      .pipeTo(new WritableStream({ write: (part) => void (text += part) }))
      .catch(() => undefined);
    await root.sqs.sendMessage({ QueueUrl, MessageBody: 'first' });
    await expect.poll(() => text, SOON).toContain('first');
    await root.api(`PATCH users/${name}`, { revoke: { read: ['sqs.watched'] } });
    await expect.poll(() => text, SOON).toContain(expected);
  });
});

describe('the audit log', () => {
  it('finds the changes of all clients by channel name, in any case', async () => {
    await root.sqs.createQueue({ QueueName: 'Dev-Console' });
    await root.api('DELETE resources/sqs-queue/Dev-Console');
    expect(await audit('type=resource&search=SQS.dev-console')).toMatchObject([
      { detail: 'delete sqs-queue Dev-Console', channel: 'sqs.Dev-Console' },
      { detail: 'create-queue sqs.Dev-Console' },
    ]);
  });

  it('says what a refused client has tried', async () => {
    const { QueueUrl } = await root.sqs.createQueue({ QueueName: 'kept' });
    const dana = await root.add('Dana', { write: ['sqs.kept'] });
    await expect(dana.sqs.purgeQueue({ QueueUrl })).rejects.toThrow();
    await expect(dana.api('POST resources/sqs-queue/kept/purge', {})).rejects.toThrow('Access denied');
    await expect(dana.api('DELETE resources/sqs-queue/kept')).rejects.toThrow();
    expect(await audit('type=denied&search=dana')).toMatchObject([
      { detail: 'manage sqs.kept', operation: 'DELETE /api/v1/resources/sqs-queue/kept' },
      { detail: 'read sqs.kept', operation: 'POST /api/v1/resources/sqs-queue/kept/purge' },
      { detail: 'read sqs.kept', operation: 'PurgeQueue' },
    ]);
  });
});
