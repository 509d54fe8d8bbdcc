import { expect, it } from 'vitest';
import { channelName } from '../../../../src/core/channel-name.ts';
import { BODY_PIECE_BYTES } from '../../../../src/ops/messages/long-body.ts';
import { urlOf, useServer } from '../../../support/broker/server.ts';

const server = useServer({ connectors: ['native'] });

interface Shown {
  readonly ref: string;
  readonly body: string;
}

it('streams a long body from each route that returns it whole', async () => {
  const body = Buffer.alloc(3 * BODY_PIECE_BYTES + 1, 0xfe);
  const channel = channelName('long');
  await server().broker.send([{ channel, body }], { form: 'send', createMissing: true });
  const call = (path: string, input?: object) =>
    fetch(
      `${urlOf(server(), 'api')}/api/v1/queues/long/${path}`,
      input && {
        method: 'POST',
        headers: { 'content-type': 'application/json' },
        body: JSON.stringify(input),
      },
    );
  const { messages } = (await (await call('browse')).json()) as { messages: Shown[] };

  for (const [path, input] of [
    [`messages/${messages[0]!.ref}`],
    ['messages'],
    ['search', { whole: true }],
    ['receive', {}],
  ] as const) {
    const response = await call(path, input);
    const answer = (await response.json()) as Shown & { messages?: Shown[] };
    expect(
      ['content-type', 'transfer-encoding'].map((name) => response.headers.get(name)),
      path,
    ).toEqual(['application/json; charset=utf-8', 'chunked']);
    expect(Buffer.from((answer.messages?.[0] ?? answer).body, 'base64').equals(body), path).toBe(true);
  }
});
