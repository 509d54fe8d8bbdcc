/* The console's confirmations show the broker's dry run, and its notices show what the broker did. */
import { describe, expect, it } from 'vitest';
import { AdminApi } from '../../support/protocol-helpers/admin-api.ts';
import { found, useConsole } from './console-fixture.ts';

describe.skipIf(found === undefined)('actions in the console', () => {
  const { server, page, go, dialog, field, press, see, stats, fill, confirm } = useConsole();
  const api = (): AdminApi => new AdminApi(server());
  const notice = (text: string | RegExp): Promise<void> => see(text, page().locator('.notice'));

  it('names what goes with a Service Bus topic', async () => {
    await api().create('servicebus-topic', { name: 'sbtop' });
    await api().create('servicebus-subscription', { topic: 'sbtop', name: 'billing' });
    await fill('servicebus.sbtop/subscriptions/billing', ['a', 'b']);
    await go('#/servicebus-topic/sbtop');
    await press('Delete');
    await see("This deletes Service Bus topic 'sbtop' with 2 messages.", dialog());
    await see(/It also deletes Service Bus subscription 'sbtop\/Subscriptions\/billing'/, dialog());
    await confirm('Delete Service Bus topic');
    await notice(/Deleted Service Bus topic 'sbtop' with 2 messages\. Also deleted/);
  });

  it('empties a queue, with its messages in flight', async () => {
    await api().create('sqs-queue', { name: 'poisoned' });
    await fill('sqs.poisoned', ['a', 'b', 'c']);
    await api().call('POST', 'queues/sqs.poisoned/receive', {});
    await go('#/sqs-queue/poisoned');
    await press('Purge');
    await see("This deletes 3 messages (2 ready, 1 in flight) from SQS queue 'poisoned'.", dialog());
    await confirm('Delete all messages');
    await notice('Deleted 3 messages (2 ready, 1 in flight)');
    expect(stats('sqs.poisoned')).toMatchObject({ ready: 0, inFlight: 0 });
  });

  it('shows a refusal in place of the dry run, and does not offer the action', async () => {
    await go('#/scheduler-group/default');
    await press('Delete');
    await dialog().getByRole('alert').waitFor();
    expect(
      await dialog()
        .getByRole('button', { name: /^Delete/ })
        .isDisabled(),
    ).toBe(true);
    await confirm('Cancel');
  });

  it('removes a tag, empties a field, and keeps a tag that was added meanwhile', async () => {
    await api().create('sqs-queue', {
      name: 'tagged',
      attributes: { DelaySeconds: 9 },
      tags: { team: 'a', env: 'prod' },
    });
    await go('#/sqs-queue/tagged');
    await press('Edit');
    await api().call('PATCH', 'resources/sqs-queue/tagged', { tags: { late: 'x' } });
    await see('late', page().getByRole('main'));
    await field('DelaySeconds').fill('');
    await dialog().getByText('More settings').click();
    await dialog()
      .getByRole('button', { name: /^Remove/ })
      .first()
      .click();
    await confirm('Save');
    await notice(/Changed 2 fields of SQS queue 'tagged'.*tags\.team was removed/);
    const { definition } = await api().get('sqs-queue', 'tagged');
    expect(definition).toMatchObject({ attributes: { DelaySeconds: '0' } });
    expect(definition).toHaveProperty('tags', { env: 'prod', late: 'x' });
  });

  it('asks again before a change that loses messages', async () => {
    await api().create('sqs-queue', { name: 'aging' });
    await fill('sqs.aging', ['a']);
    await go('#/sqs-queue/aging');
    await press('Edit');
    await field('MessageRetentionPeriod').fill('600');
    await press('Save', dialog());
    await see('It holds 1 message, and will delete those older than 10 minutes.', dialog());
    expect(stats('sqs.aging')?.settings.retentionMs).toBeGreaterThan(600_000);
    await confirm('Save anyway');
    expect(stats('sqs.aging')?.settings.retentionMs).toBe(600_000);
  });

  it('says that a queue exists, and creates one that dead-letters through the default exchange', async () => {
    await api().create('amqp-queue', { name: 'taken' });
    await go('#/queues');
    await press('Create');
    await dialog().getByLabel('AMQP queue').check();
    await field('name').fill('taken');
    await press('Create', dialog());
    await see("AMQP queue 'taken' already exists.", dialog().getByRole('alert'));
    await field('name').fill('work');
    await field('x-dead-letter-routing-key').fill('taken');
    await confirm('Create');
    await notice("Created AMQP queue 'work'.");
    expect(await api().get('amqp-queue', '%2F/work')).toMatchObject({
      links: [{ relation: 'dead-letter', kind: 'amqp-queue', id: '%2F/taken' }],
    });
  });
});
