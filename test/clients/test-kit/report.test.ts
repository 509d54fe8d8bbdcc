import { expect, it } from 'vitest';
import { readConfig } from '../../../src/app/read-config.ts';
import { PATIENT, startKit, topicArn } from './rig.ts';

const aws = { queues: ['orders'], topics: [{ name: 'news', subscriptions: [{ queue: 'orders' }] }] };

async function start(config: object = {}) {
  const kit = await startKit({ connectors: { aws }, ...config }, { strict: true });
  const report = async () => {
    const response = await fetch(`${kit.env['POLYMQ_API']}/api/v1/test/report`);
    return ((await response.json()) as { text: string }).text;
  };
  return { ...kit, report };
}

it('traces by word, id and conditions over HTTP', async () => {
  const kit = await start();
  const { MessageId } = await kit.send('orders', '{"id":"A-101"}');
  const { events } = await kit.trace(MessageId);
  expect(events).not.toEqual([]);
  for (const query of [MessageId, 'A-101', { fields: { id: 'A-101' } }])
    expect((await kit.post('trace', JSON.stringify(query))).json.events).toEqual(events);
  for (const query of ['', 7, {}, { txet: 'a' }, { problems: true, channel: 'sqs.ordres' }])
    expect(await kit.post('trace', JSON.stringify(query))).toMatchObject({ status: 400 });
});

it('reports an old problem before the newest messages, and nothing from before a reset', async () => {
  const kit = await start();
  await expect(kit.send('ordres', 'misdirected')).rejects.toThrow();
  for (let n = 0; n < 12; n++) await kit.send('orders', `order ${n}\u009b`, { DelaySeconds: 900 });
  const text = await kit.report();
  expect(text).toMatch(/refused at sqs.ordres: misdirected.*did you mean sqs.orders.*order 11.*Only 10/s);
  expect(text.match(/\(message /g)).toHaveLength(10);
  expect(text).not.toContain('\u009b');
  await kit.reset();
  expect(await kit.report()).toBe("Polymq's trace has no messages.\n");
});

it('leaves the middle of a long journey out of the report', async () => {
  const kit = await start();
  await kit.send('orders', 'again');
  for (let n = 0; n < 25; n++) {
    await kit.receive('orders');
    await kit.advance(31_000);
  }
  expect(await kit.report()).toMatch(/attempt 1\b.*… \d+ more lines.*attempt 25/s);
});

it('says in the report that tracing is off', async () => {
  const kit = await start({ trace: { enable: false } });
  expect(await kit.report()).toMatch(/tracing is off/i);
});

it('puts SNS_CERT_URL_HOST into the certificate URL, and still serves the certificate', async () => {
  const environment = { SNS_CERT_URL_HOST: 'sns.example.invalid' };
  const { config } = await readConfig({ environment, flags: new Map([['profile', 'dev']]), all: false });
  const { snsCertUrlHost } = config.connectors.aws;
  const kit = await startKit({ connectors: { aws: { ...aws, snsCertUrlHost } } });
  await kit.sns.publish({ TopicArn: topicArn('news'), Message: 'hello' });
  const { envelope } = await kit.waitForMessage({ channel: 'sqs.orders', ...PATIENT });
  const { origin, pathname } = new URL(String(envelope?.['SigningCertURL']));
  expect(origin).toBe('https://sns.example.invalid');
  expect(await (await fetch(kit.aws.endpoint + pathname)).text()).toContain('BEGIN CERTIFICATE');
});
