import { gzipSync } from 'node:zlib';
import { expect, it } from 'vitest';
import { startKit } from './rig.ts';

const ID = 1234567890123456789n;
/** Waits read a body in another way above each of these: by a sample, with rounded integers, and without rewriting it. */
const SIZES = [4096, 128 * 1024, 1024 * 1024].flatMap((size) => [size, size + 1]);

it('gives the same answers on both sides of each size at which waits read a body differently', async () => {
  const mq = await startKit({ connectors: { amqp: { queues: ['q'] } } });
  const amqp = await mq.amqp();
  const form = `{"id": ${ID}, "state": "paid", "note": "_"}`;
  for (const size of SIZES)
    for (const isZipped of [false, true]) {
      const body = Buffer.from(form.replace('_', 'x'.repeat(size - form.length + 1)));
      const messageId = `${size}-${String(isZipped)}`;
      amqp.sendToQueue('q', isZipped ? gzipSync(body) : body, { messageId });
      await amqp.waitForConfirms();
      const answerTo = (conditions: object) =>
        mq.expectNoMessage({ channel: 'amqp.default.q', messageId, timeoutMs: 0, ...conditions }).then(
          () => 'absent',
          (error: unknown) => (String(error).includes('Cannot know') ? 'unknown' : 'present'),
        );
      const answers = [];
      for (const conditions of [
        { body: { id: ID } },
        { body: { id: ID + 1n } },
        { text: '"state":"paid"' },
        { text: '"state":"open"' },
      ])
        answers.push(await answerTo(conditions));
      expect([messageId, ...answers]).toEqual([messageId, 'present', 'absent', 'unknown', 'absent']);
    }
});
