import { connectAsync } from 'mqtt';
import { expect, it } from 'vitest';
import { PATIENT, startKit } from '../test-kit/rig.ts';

async function start(config?: object) {
  const mq = await startKit(config);
  const call = async (port: string, path: string, value?: object) => {
    const headers = port === 'api' ? {} : { authorization: `Basic ${btoa('guest:guest')}` };
    const content = value && { method: 'PUT', body: JSON.stringify({ value }) };
    return (await fetch(`http://127.0.0.1:${mq.ports[port]}/${path}`, { headers, ...content })).text();
  };
  const drops = async () =>
    (await call('api', 'metrics')).match(/^polymq_messages_dropped_total\S+ [1-9].*/gm) ?? [];
  return { mq, call, drops };
}

it.each([true, false])('reports no drop for a message that a shovel holds (tracing: %s)', async (enable) => {
  const { mq, call, drops } = await start({ trace: { enable } });
  const amqp = await mq.amqp();
  await amqp.assertQueue('full', { arguments: { 'x-max-length': 1, 'x-overflow': 'reject-publish' } });
  await amqp.bindQueue('full', 'amq.fanout', '');
  amqp.sendToQueue('full', Buffer.from('first'));
  const exchanges = ['amq.direct', 'amq.fanout'].map((name) => ({ 'dest-exchange': name }));
  for (const [i, destination] of [...exchanges, { 'dest-queue': 'full' }].entries()) {
    await amqp.assertQueue(`q${i}`);
    amqp.sendToQueue(`q${i}`, Buffer.from('held'));
    const source = { 'src-uri': 'amqp://', 'dest-uri': 'amqp://', 'src-queue': `q${i}` };
    await call('amqp-management', `api/parameters/shovel/%2F/s${i}`, { ...source, ...destination });
  }
  await expect
    .poll(async () => (await call('amqp-management', 'api/shovels')).match(/is held/g))
    .toHaveLength(3);
  expect(await drops()).toEqual([]);
  const trace = await call('api', 'api/v1/trace?channel=*&max=1000');
  expect(trace).not.toContain('"event":"dropped"');
  expect(trace.includes("no binding of exchange 'amq.direct'")).toBe(enable);
});

it('does not count a retained MQTT message without subscribers', async () => {
  const { mq, drops } = await start();
  const client = await connectAsync(`mqtt://127.0.0.1:${mq.ports['mqtt']}`);
  await client.publishAsync('lamp', 'on', { qos: 1, retain: true });
  await client.endAsync();
  expect(await drops()).toEqual([]);
  const { json } = await mq.post(
    'wait',
    JSON.stringify({ channel: 'mqtt.lamp', event: 'dropped', ...PATIENT }),
  );
  expect([json.reason, json.dropReason]).toEqual([expect.stringContaining('it is retained'), undefined]);
});
