import { expect } from 'vitest';
import { NativeClient } from '../protocol-helpers/native-client.ts';
import type { ReceivedMessage } from '../protocol-helpers/native-shapes.ts';
import type { Carried, PortOf } from './contents.ts';

const LARGE_BYTES = 3 << 20;

export class NativeCarried implements Carried {
  readonly name = 'native';
  sentAt = '';
  /** A broker that has crashed skips the sequence numbers that it may have given out. */
  hasCrashed = false;

  fill(portOf: PortOf): Promise<void> {
    return this.#with(portOf, async (client) => {
      for (let i = 0; i < 4; i++) {
        const tags = { Tags: { colour: 'red' }, Metadata: `about ${i}` };
        const sent = await client.send({ Channel: 'plain', Body: Buffer.from(`plain ${i}`), ...tags });
        this.sentAt ||= sent.SentAt;
      }
      await client.send({ Channel: 'plain', Body: Buffer.from('later'), Policy: { DelaySeconds: 3600 } });
      await client.send({ Channel: 'large', Body: Buffer.alloc(LARGE_BYTES, 'x') });
      await alias(portOf, 'nickname', 'plain');
      for (let i = 0; i < 4; i++) await this.#tell(client, i);
      const all = client.subscribe({ Channel: 'ledger' });
      expect((await all.has(4)).map(({ Sequence }) => Sequence)).toEqual(['1', '2', '3', '4']);
      all.cancel();
      await all.ended;
    });
  }

  takeSome(portOf: PortOf): Promise<void> {
    return this.#with(portOf, async (client) => {
      const [first, second] = (await client.receive('nickname', { max: 2 })).Messages as [
        ReceivedMessage,
        ReceivedMessage,
      ];
      expect(first).toMatchObject({ Channel: 'nickname', Metadata: 'about 0', Tags: { colour: 'red' } });
      expect(first.Attributes).toMatchObject({ Sequence: '1', ReceiveCount: 1, Timestamp: this.sentAt });
      expect(second.Body.toString()).toBe('plain 1');
      // Its place in the log came along: only what is new comes.
      await this.#tell(client, 4);
      const news = client.subscribe({ Channel: 'ledger' });
      expect((await news.has(1)).map(({ Sequence, Body }) => [Sequence, String(Body)])).toEqual([
        ['5', 'event 4'],
      ]);
      news.cancel();
      await news.ended;
    });
  }

  takeRest(portOf: PortOf): Promise<void> {
    return this.#with(portOf, async (client) => {
      const { Messages } = await client.receive('nickname', { max: 10 });
      expect(Messages.map(({ Body }) => String(Body))).toEqual(['plain 2', 'plain 3']);
      expect((await client.receive('large')).Messages.map(({ Body }) => Body.length)).toEqual([LARGE_BYTES]);
      const sent = await client.send({ Channel: 'plain', Body: Buffer.from('new') });
      expect(sent.IsError).toBe(false);
      const [last] = (await client.receive('plain')).Messages;
      expect(String(last?.Body)).toBe('new');
      if (this.hasCrashed) expect(Number(last?.Attributes.Sequence)).toBeGreaterThanOrEqual(6);
      else expect(last?.Attributes.Sequence).toBe('6');
      const news = client.subscribe({ Channel: 'ledger' });
      await this.#tell(client, 5);
      expect((await news.has(1)).map(({ Sequence }) => Sequence)).toEqual(['6']);
      news.cancel();
      await news.ended;
    });
  }

  async #tell(client: NativeClient, i: number): Promise<void> {
    const Body = Buffer.from(`event ${i}`);
    const result = await client.sendEvent({ Channel: 'ledger', Store: true, Body });
    expect(result).toMatchObject({ Sent: true, Error: '' });
  }

  async #with(portOf: PortOf, use: (client: NativeClient) => Promise<void>): Promise<void> {
    // The name under which its place in the log is kept.
    const client = new NativeClient(`127.0.0.1:${portOf('native-grpc')}`, 'reader');
    try {
      await use(client);
    } finally {
      client.close();
    }
  }
}

async function alias(portOf: PortOf, name: string, channel: string): Promise<void> {
  const response = await fetch(`http://127.0.0.1:${portOf('api')}/api/v1/aliases`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({ alias: name, channel }),
  });
  expect(response.status).toBe(201);
}
