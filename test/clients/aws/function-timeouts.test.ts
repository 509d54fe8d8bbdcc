import { describe, expect, it } from 'vitest';
import { ACCOUNT } from './sns-rig.ts';
import { startHandler, startWithTriggers } from './trigger-rig.ts';

/** A function with a timeout of 3 seconds behind an Invoke API, which a queue and a topic call. */
async function start(trigger: { readonly timeout?: number } = {}) {
  const handler = await startHandler();
  const rig = await startWithTriggers({
    functions: [{ name: 'Mail', endpoint: handler.url, timeout: 3 }],
    triggers: [{ queue: 'mails', function: 'Mail', ...trigger }],
    connectors: { aws: { topics: [{ name: 'events', subscriptions: [{ function: 'Mail' }] }] } },
  });
  return { ...rig, handler, url: await rig.queues.create({}, 'mails') };
}

describe('a function behind an Invoke API', () => {
  it.for([{}, { timeout: 60 }])(
    'has timed out when its answer is empty and took its timeout, with the trigger options %j',
    async (options) => {
      const { handler, queues, aws, url, clock, untilCounter, warnings } = await start(options);
      await queues.send(url, 'a');
      const call = await handler.next();
      clock.advance(3_000);
      call.reply();
      await untilCounter('trigger_messages_failed', 1);
      await aws.untilCounts(url, 0, 1);
      expect(warnings.join()).toContain('timeout of 3 seconds');
    },
  );

  it.for([
    ['an empty answer within the timeout', 2_999, ''],
    ['a result that a cold start has delayed', 10_000, 'null'],
  ] as const)('has succeeded with %s', async ([, ms, body]) => {
    const { handler, queues, url, clock, untilCounter } = await start();
    await queues.send(url, 'a');
    const call = await handler.next();
    clock.advance(ms);
    call.reply({ body });
    await untilCounter('trigger_messages_deleted', 1);
  });

  it('fails when there is no answer by the end of the visibility timeout', async () => {
    const { handler, queues, url, clock, untilCounter } = await start();
    await queues.send(url, 'a');
    await handler.next();
    clock.advance(30_000);
    await untilCounter('function_errors', 1);
  });

  it('gets an SNS message again after it timed out, but not after a cold start', async () => {
    const { handler, aws, clock, untilCounter, advanceUntil, counter } = await start();
    await aws.topics.publish(`arn:aws:sns:${ACCOUNT}:events`, 'a');
    const first = await handler.next();
    clock.advance(3_000);
    first.reply();
    await untilCounter('function_errors', 1);
    await advanceUntil(async () => (await counter('webhook_posts')) === 2);
    const second = await handler.next();
    clock.advance(10_000);
    second.reply({ body: 'null' });
    await untilCounter('function_invocations', 2);
    expect(await counter('function_errors')).toBe(1);
  });
});
