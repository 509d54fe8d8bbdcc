import { readFileSync } from 'node:fs';
import { connect } from 'amqplib';
import { describe, expect, it, onTestFinished } from 'vitest';
import { channelName } from '../../../src/core/channel-name.ts';
import { urlOf } from '../../support/broker/server.ts';
import { found, useConsole } from './console-fixture.ts';

describe.skipIf(found === undefined)('messages in the console', () => {
  const {
    page,
    shop,
    server,
    go,
    dialog,
    field,
    press,
    follow,
    see,
    expectRows,
    stats,
    bodies,
    fill,
    confirm,
  } = useConsole();

  it('shows a large number as it was sent, and leaves the message in its queue', async () => {
    await fill('numbers', ['{"id":1234567890123456789}']);
    await go('#/queues/numbers');
    await follow('Messages 1');
    await page().locator('button.preview').click();
    expect(await dialog().locator('pre').innerText()).toBe('{\n  "id": 1234567890123456789\n}');
    expect(stats('numbers')).toMatchObject({ ready: 1, inFlight: 0, delivered: 0 });
  });

  it('lists and cancels the messages of a delayed exchange, also those without a queue', async () => {
    const connection = await connect(`amqp://127.0.0.1:${server().address('amqp').port}`);
    onTestFinished(() => connection.close());
    const channel = await connection.createConfirmChannel();
    await channel.assertExchange('later', 'x-delayed-message', { arguments: { 'x-delayed-type': 'direct' } });
    await channel.assertQueue('reminders');
    await channel.bindQueue('reminders', 'later', 'bound');
    for (const [key, queue] of [
      ['bound', 'amqp.default.reminders'],
      ['unbound', 'amqp.default.exchanges:delays'],
    ] as const) {
      for (const id of ['first', 'second'])
        channel.publish('later', key, Buffer.from(id), { messageId: id, headers: { 'x-delay': 3_600_000 } });
      await channel.waitForConfirms();
      await go(`#/queues/${queue}?tab=messages&state=delayed`);
      await expectRows(['first', 'second']);
      await page().getByLabel('Select message first').check();
      await press('Delete selected');
      await confirm('Delete');
      await expectRows(['second']);
      expect(stats(queue)).toMatchObject({ delayed: 1 });
    }
  });

  it('shows markup in a message as text, and allows no inline code', async () => {
    const markup = '<img src=x onerror="window.ran=1"><script>window.ran=1</script>';
    await shop().admin('resources/native-queue', { name: 'markup' });
    await shop().publish('native-queue/markup', markup, { attributes: { note: markup } });
    await go('#/native-queue/markup?tab=messages');
    await expectRows([markup]);
    await page().locator('button.preview').click();
    expect(await dialog().locator('pre').innerText()).toBe(markup);
    expect(await dialog().getByText(markup).count()).toBe(2);
    expect(await page().evaluate("[window.ran, document.querySelector('main img, main script')]")).toEqual([
      undefined,
      null,
    ]);
    const policy = (await fetch(urlOf(server(), 'api'))).headers.get('content-security-policy');
    expect(policy).toContain("default-src 'self'");
    expect(policy).not.toContain('unsafe');
  });

  it('shows where a message would go, publishes it, and draws its trace', async () => {
    const before = stats('sqs.fraud-review')!.ready;
    const destination = dialog().getByRole('listitem').filter({ hasText: 'fraud-review' });
    await go('#/sns-topic/orders?action=send');
    await field('Body').fill('{"order":1}');
    await see('Does not get it', destination);
    await press('Add');
    await field('Name 1').fill('risk');
    await field('Value 1').fill('high');
    await see('Gets the message.', destination);
    expect(stats('sqs.fraud-review')?.ready).toBe(before);
    await confirm('Send');
    await follow('Show its trace');
    await see('enqueued', page().locator('.timeline > li', { hasText: 'sqs.fraud-review' }));
    expect(stats('sqs.fraud-review')?.ready).toBe(before + 1);
  });

  it('pages through a queue, searches all of it, and shows delayed messages', async () => {
    await fill(
      'haystack',
      Array.from({ length: 3000 }, (_, n) => JSON.stringify({ item: { n } })),
    );
    await go('#/native-queue/haystack?tab=messages');
    await press('Show more');
    await see('100 of 3,000 messages');
    await page().getByLabel('Search in').selectOption('field');
    await page().getByLabel('Field path').fill('item.n');
    await page().getByLabel('Search for').fill('2999');
    // The first step gets no response, so the search is still running when it is cancelled.
    await page().route('**/search', () => undefined, { times: 1 });
    await Promise.all([page().waitForRequest('**/search'), press('Search')]);
    await page().getByRole('progressbar').waitFor();
    await press('Cancel');
    await press('Continue search');
    await see('1 found · searched 3,000 of 3,000 messages');
    await page().reload();
    await expectRows(['{"item":{"n":2999}}']);
    await go('#/native-queue/thumbnails?tab=messages&state=delayed');
    await expectRows(['{"image":"travel-mug.jpg"}']);
  });

  it('redrives, edits, downloads and deletes dead letters', async () => {
    await shop().admin('resources/sqs-queue', { name: 'jobs-dlq' });
    await shop().admin('resources/sqs-queue', {
      name: 'jobs',
      deadLetter: { queue: 'jobs-dlq', maxReceiveCount: 2 },
    });
    for (const body of ['retry 1', 'retry 2', 'tpyo', 'junk']) await shop().publish('sqs-queue/jobs', body);
    await shop().exhaust('jobs');
    await go('#/dead-letters');
    await follow('jobs-dlq');
    const row = page().getByRole('row', { name: /junk/ });
    expect(await row.locator('[data-title=Source]').innerText()).toContain('jobs');
    expect(await row.locator('[data-title=Reason]').innerText()).toMatch(/receive|deliver/i);
    expect(await row.locator('[data-title=Deliveries]').innerText()).toBe('2');

    await page().getByLabel('Search for').fill('retry');
    await press('Search');
    await see('2 found');
    await press('Select all matches');
    await press('Redrive');
    await confirm('Redrive');
    await see('Redrove 2 messages.');

    await go('#/sqs-queue/jobs-dlq?tab=messages');
    await press('tpyo');
    await press('Edit and redrive');
    await field('Body').fill('typo');
    await confirm('Redrive');
    await expectRows(['junk']);
    expect((await bodies('sqs.jobs')).sort()).toEqual(['retry 1', 'retry 2', 'typo']);

    await row.getByRole('checkbox').check();
    const [download] = await Promise.all([page().waitForEvent('download'), press('Download')]);
    expect(JSON.parse(readFileSync(await download.path(), 'utf8'))).toMatchObject({ body: 'junk' });
    await press('Delete selected');
    await confirm('Delete');
    await see('polymq send');
    expect(stats('sqs.jobs-dlq')?.ready).toBe(0);
  });

  it.each([
    ['protobuf', '\n\rtpyo\u0010\u0000\\'],
    ['crlf', 'one\r\ntpyo\r\n'],
    ['mixed', '\ufeffone\r\ntpyo\n\r'],
  ])('edits a %s body and an attribute, and changes nothing else', async (name, text) => {
    const tags = new Map([
      ['note', 'a\r\ntpyo'],
      ['__proto__', 'x\ny'],
      ['', 'unnamed'],
    ]);
    const channel = channelName(`edit-${name}`);
    await server().broker.send([{ channel, body: Buffer.from(text), tags, metadata: 'm' }], {
      form: 'send',
      createMissing: true,
    });
    await fill(`${channel}-fixed`, ['first']);
    await go(`#/queues/${channel}?tab=messages`);
    await page().locator('button.preview').click();
    await press('Edit and redrive');
    for (const label of ['Body', 'Value 1'])
      await field(label).fill((await field(label).inputValue()).replace('tpyo', 'typo'));
    await field('Target queue').fill(`${channel}-fixed`);
    await confirm('Redrive');
    const [, fixed] = await server().broker.peek(channelName(`${channel}-fixed`), 2);
    expect(Buffer.from(fixed?.message.body ?? []).toString()).toBe(text.replace('tpyo', 'typo'));
    expect(fixed?.message.tags).toEqual(new Map([...tags, ['note', 'a\r\ntypo']]));
    expect(fixed?.message.metadata).toBe('m');
  });

  it('previews a large body in a queue and in a log, and downloads all of it', async () => {
    const body = Buffer.alloc(14 * 1024 * 1024, 'large\xff', 'latin1');
    const message = { channel: channelName('large'), body, tags: new Map([['big', 'v'.repeat(100_000)]]) };
    await server().broker.append([message], { createMissing: true });
    await server().broker.send([message], { form: 'send', createMissing: true });
    for (const hash of ['#/logs/large', '#/queues/large?tab=messages']) {
      await go(hash);
      await page().locator('button.preview').click();
      const [download] = await Promise.all([page().waitForEvent('download'), press('Download the raw body')]);
      expect(readFileSync(await download.path()).equals(body)).toBe(true);
      expect((await dialog().innerText()).length).toBeLessThan(10_000);
    }
    await press('Edit and redrive');
    await see('too large to edit here');
  });

  it('moves messages once to a topic that feeds their queue', async () => {
    await shop().admin('resources/pubsub-topic', { name: 'loop' });
    await shop().admin('resources/pubsub-subscription', { name: 'loop', topic: 'loop' });
    await fill('gcp.sub.loop', ['again']);
    await go('#/queues/gcp.sub.loop');
    await press('Move');
    await field('Target queue or topic').fill('gcp.loop');
    await confirm('Move');
    await see('Moved 1 message.');
    expect(server().broker.logStats(channelName('gcp.loop'))?.events).toBe(1);
  });
});
