import { expect, it } from 'vitest';
import { startKit } from './rig.ts';

const TASK = JSON.stringify({
  body: btoa('[[3], {"order": "A-101"}, {"chain": null}]'),
  'content-type': 'application/json',
  headers: { task: 'shop.refund', retries: 0, eta: null },
  properties: { body_encoding: 'base64', correlation_id: 'c-1' },
});
const [FOUND, UNKNOWN, ABSENT] = ['Expected no message', 'Cannot know', 'absent'];

const CASES: readonly [body: string, conditions: object, answer: string][] = [
  [btoa(TASK), { text: 'A-101', attributes: { task: 'shop.refund', retries: 0 } }, FOUND],
  [btoa(TASK), { body: [[3], { order: 'A-101' }, {}] }, FOUND],
  [btoa(TASK), { body: { headers: { task: 'shop.refund' } } }, FOUND],
  [btoa(TASK), { attributes: { correlation_id: 'c-1' } }, FOUND],
  [btoa(TASK), { body: { order: 'A-101' } }, UNKNOWN],
  [btoa(TASK), { text: 'A-102' }, ABSENT],
  [btoa(TASK), { attributes: { task: 'shop.charge' } }, ABSENT],
  [TASK, { text: 'A-101' }, FOUND],
  [JSON.stringify('{"id":7}'), { body: { id: 7 } }, FOUND],
  [JSON.stringify(JSON.stringify('[7]')), { body: [7] }, FOUND],
  [JSON.stringify({ data: '{"id":7}' }), { body: { data: { id: 7 } } }, FOUND],
  [JSON.stringify({ data: '{"id":7}' }), { body: { data: { id: 8 } } }, ABSENT],
  [JSON.stringify({ data: btoa('{"id":7}') }), { body: { data: { id: 7 } } }, UNKNOWN],
  [JSON.stringify({ data: '<id>7</id>' }), { body: { data: { id: 7 } } }, UNKNOWN],
  ['{"id": 7}', { body: '{"id":7}' }, UNKNOWN],
  ['{"id": 7}', { body: '{"id":8}' }, ABSENT],
  ['{"id": 7}', { text: '"id":7' }, UNKNOWN],
  ['{"id": 7}', { text: '"id":8' }, ABSENT],
  ['<Order Id="7"/>', { body: { id: 7 } }, UNKNOWN],
  ['<ping/>', { body: { id: 7 } }, ABSENT],
  ['<ping/>', { body: { paid: true } }, ABSENT],
  ['<ping/>', { body: { note: null } }, ABSENT],
  ['<ping/>', { body: { city: '東京' } }, ABSENT],
  ['<id>8</id>', { body: { id: 7 } }, ABSENT],
  ['<id>&#55;</id>', { body: { id: 7 } }, UNKNOWN],
  ['<is-paid>1</is-paid>', { body: { isPaid: true } }, UNKNOWN],
  ['<a>R&amp;D</a>', { body: { team: 'R&D' } }, UNKNOWN],
  ['<a>R&amp;D</a>', { text: 'R&D' }, UNKNOWN],
  ['<a>R&amp;D</a>', { text: 'sales' }, ABSENT],
  ['id=7&kind=order', { body: { id: 7 } }, UNKNOWN],
  ['id: 7', { body: { id: 7 } }, UNKNOWN],
  ["{'paid': True}", { body: { paid: true } }, UNKNOWN],
  ['{"id":6}\n{"id":7}', { body: { id: 7 } }, UNKNOWN],
  ['7,order', { body: { id: 7 } }, UNKNOWN],
  ['invalid', { body: { id: 7 } }, ABSENT],
  ['{broken', { body: { id: 7 } }, ABSENT],
];

it('a negative check finds wrapped data, or says that it cannot know', async () => {
  const mq = await startKit({ connectors: { aws: { queues: ['jobs'] } } });
  for (const [body, conditions, answer] of CASES) {
    await mq.reset();
    await mq.send('jobs', body);
    const got = await mq
      .expectNoMessage({ channel: 'sqs.jobs', timeoutMs: 0, ...conditions })
      .then(() => ABSENT, String);
    expect.soft(got, `${body} ${JSON.stringify(conditions)}`).toContain(answer);
  }
});

it('a wait prefers exact matches to JSON in a string', async () => {
  const mq = await startKit({ connectors: { aws: { queues: ['jobs'] } } });
  const find = async (count: number) =>
    (await mq.waitForMessage({ channel: 'sqs.jobs', body: { p: { a: 1 } }, count })).json;
  await mq.send('jobs', JSON.stringify({ p: '{"a":1}', n: 1 }));
  expect(await find(1)).toMatchObject({ n: 1 });
  for (const n of [2, 3]) await mq.send('jobs', JSON.stringify({ p: { a: 1 }, n }));
  expect([await find(1), await find(2)]).toMatchObject([{ n: 2 }, { n: 3 }]);
});
