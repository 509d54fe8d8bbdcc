import { once } from 'node:events';
import { connect } from 'node:net';
import { describe, expect, it, vi } from 'vitest';
import { Slice } from '../../src/base/slices.ts';
import { urlOf, useServer } from '../support/broker/server.ts';
import { quietTurns } from '../support/harness/turns.ts';

describe('a receive whose client leaves before the request has had its turn', () => {
  const server = useServer({ connectors: ['native', 'gcp'], alone: true });

  async function call(listener: string, path: string, body: object, method = 'POST') {
    const response = await fetch(urlOf(server(), listener) + path, { method, body: JSON.stringify(body) });
    return (await response.json()) as object;
  }

  async function abandon(listener: string, path: string, body: object) {
    const socket = connect(server().address(listener).port, '127.0.0.1');
    await once(socket, 'connect');
    let resume: (() => void) | undefined;
    vi.spyOn(Slice.prototype, 'isSpent').mockReturnValueOnce(true);
    vi.spyOn(Slice.prototype, 'next').mockReturnValueOnce(new Promise((resolve) => (resume = resolve)));
    const text = JSON.stringify(body);
    socket.write(`POST ${path} HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Length: ${text.length}\r\n\r\n${text}`);
    await quietTurns(5);
    socket.end();
    await quietTurns(5);
    resume?.();
    await quietTurns(5);
  }

  it('takes nothing from a native queue', async () => {
    const receive = { ClientID: 'c', Channel: 'left', MaxNumberOfMessages: 1, WaitTimeSeconds: 2 };
    await abandon('native-rest', '/queue/receive', receive);
    await call('native-rest', '/queue/send', { ClientID: 'c', Channel: 'left', Body: 'aGk=' });
    expect(await call('native-rest', '/queue/receive', receive)).toMatchObject({
      data: { Messages: [{ Body: 'aGk=' }] },
    });
  });

  it('takes nothing from a Pub/Sub subscription', async () => {
    await call('gcp', '/v1/projects/p/topics/left', {}, 'PUT');
    await call('gcp', '/v1/projects/p/subscriptions/left', { topic: 'projects/p/topics/left' }, 'PUT');
    await abandon('gcp', '/v1/projects/p/subscriptions/left:pull', { maxMessages: 1 });
    await call('gcp', '/v1/projects/p/topics/left:publish', { messages: [{ data: 'aGk=' }] });
    expect(await call('gcp', '/v1/projects/p/subscriptions/left:pull', { maxMessages: 1 })).toMatchObject({
      receivedMessages: [{ message: { data: 'aGk=' } }],
    });
  });
});
