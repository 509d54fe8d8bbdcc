import { expect, it, onTestFinished } from 'vitest';
import { startAmqpServer } from './amqp-server.ts';
import { call } from './management-call.ts';

it('keeps all 19 digits of a number in a header and in a binding', async () => {
  const server = await startAmqpServer({ config: { managementEnable: true, managementPort: 0 } });
  onTestFinished(() => server.stop());
  const post = async (path: string, body: string) => {
    const url = `http://127.0.0.1:${server.ports.get('amqp-management')!}/api/${path}`;
    return (
      await fetch(url, { method: 'POST', headers: { authorization: `Basic ${btoa('guest:guest')}` }, body })
    ).text();
  };
  const publish = (id: string) =>
    post(
      'exchanges/%2F/amq.headers/publish',
      `{"routing_key":"","payload":"x","properties":{"headers":{"id":${id}}}}`,
    );
  await call(server, 'PUT', 'queues/%2F/q', {});
  await post('bindings/%2F/e/amq.headers/q/q', '{"arguments":{"id":1234567890123456789}}');
  expect(await publish('1234567890123456788')).toBe('{"routed":false}');
  expect(await publish('1234567890123456789')).toBe('{"routed":true}');
  expect(
    await post('queues/%2F/q/get', '{"count":1,"ackmode":"ack_requeue_false","encoding":"auto"}'),
  ).toContain('1234567890123456789');
});
