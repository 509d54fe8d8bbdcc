/* What an operator does in an incident: pause a queue, take messages out of it, and resume. */
import { describe, expect, it } from 'vitest';
import { AdminApi } from '../../support/protocol-helpers/admin-api.ts';
import { found, useConsole } from './console-fixture.ts';

describe.skipIf(found === undefined)('an incident in the console', () => {
  const { server, page, go, dialog, field, press, see, stats, bodies, fill, confirm } = useConsole();
  const api = (): AdminApi => new AdminApi(server());
  const notice = (text: string | RegExp): Promise<void> => see(text, page().locator('.notice'));
  const queueWith = async (name: string, texts: readonly string[]): Promise<void> => {
    await api().create('sqs-queue', { name });
    await fill(`sqs.${name}`, texts);
  };

  it('pauses a queue, discards the message in flight, and resumes', async () => {
    await queueWith('looping', ['poison', 'good']);
    await api().call('POST', 'queues/sqs.looping/receive', { max: 1 });
    await go('#/sqs-queue/looping');
    await press('Pause');
    await see('1 message in flight can still be acknowledged or returned.', dialog());
    await confirm('Pause');
    await notice("Paused the deliveries of SQS queue 'looping'.");
    await see(/Its deliveries have been paused for/);
    await go('#/queues?search=looping');
    await see('paused', page().locator('.badge'));
    await go('#/sqs-queue/looping?tab=messages&state=in-flight');
    await page().getByLabel('Select all shown').check();
    await press('Delete selected');
    await see(/1 message/, dialog().locator('p'));
    await confirm('Delete');
    expect(stats('sqs.looping')).toMatchObject({ ready: 1, inFlight: 0 });
    await press('Resume');
    await confirm('Resume');
    await notice('1 message is free to be delivered.');
    expect(stats('sqs.looping')?.settings.pausedAt).toBeUndefined();
  });

  it('keeps the messages that are not shown selected when one row is unticked', async () => {
    await queueWith(
      'many',
      Array.from({ length: 120 }, (_, i) => `m${i}`),
    );
    await queueWith('spare', []);
    await go('#/sqs-queue/many?tab=messages');
    await press('Select all');
    await page().locator('tbody').getByRole('checkbox').first().uncheck();
    await press('Redrive');
    await see('119 messages would be skipped', dialog());
    await field('Target queue').fill('sqs.spare');
    expect(await dialog().innerText()).not.toContain('would be skipped');
    await field('Messages per second').fill('1000');
    await see(/This redrives 119 messages/, dialog());
    await confirm('Redrive');
    expect(await bodies('sqs.many')).toEqual(['m0']);
    expect(stats('sqs.spare')?.ready).toBe(119);
  });

  it('keeps an edit that was not redriven, and asks before Escape discards it', async () => {
    await queueWith('edited', ['old']);
    await queueWith('fixed', []);
    await go('#/sqs-queue/edited?tab=messages');
    await press('old');
    await press('Edit and redrive');
    await field('Body').fill('new');
    await field('Target queue').fill('sqs.fixed');
    await api().call('POST', 'queues/sqs.edited/receive', {});
    await press('Redrive', dialog());
    await dialog().getByRole('alert').waitFor();
    const asked = page()
      .waitForEvent('dialog')
      .then((question) => question.dismiss());
    await field('Body').press('Escape');
    await asked;
    expect(await field('Body').inputValue()).toBe('new');
    await confirm('Cancel');
  });

  it('says that a list is old, and which messages a search has looked at', async () => {
    await queueWith('drained', ['a', 'b']);
    await go('#/sqs-queue/drained?tab=messages');
    await see('2 of 2 messages');
    await api().call('POST', 'queues/sqs.drained/receive', { max: 2 });
    await see(/when there were 2 messages\. Now there are 0\./);
    await go('#/sqs-queue/drained?tab=messages&find=a');
    await see('Only the ready messages were searched.');
  });
});
