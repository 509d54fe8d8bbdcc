import { expect, it, onTestFinished } from 'vitest';
import { RawAmqp } from '../../support/protocol-helpers/raw-amqp.ts';
import { startAmqpServer } from './amqp-server.ts';

it('the raw client does not take a pause of its own process for silence', async () => {
  const server = await startAmqpServer({ alone: true });
  onTestFinished(() => server.stop());
  const raw = await RawAmqp.open(server.port);
  await raw.declare('paused');
  await raw.consume('paused', 'first');

  raw.publish('paused', '1');
  const answers = raw.rest(150);
  // The broker shares this thread, so it cannot deliver until the wait for silence is over.
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 200);

  expect(await answers).toEqual(['deliver first #1 /paused "1"']);
  await raw.close();
});
