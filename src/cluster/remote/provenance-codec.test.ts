import { expect, it } from 'vitest';
import { ByteReader, ByteWriter } from '../../base/bytes.ts';
import type { ChannelName } from '../../core/channel-name.ts';
import type { OutgoingMessage } from '../../core/message.ts';
import { readMessages, writeMessages } from './outgoing-codec.ts';
import { readProvenance, writeProvenance } from './provenance-codec.ts';
import { NamesIn, NamesOut } from './values.ts';

it('carries due times to another node, after what an older node reads', () => {
  const plain = { channel: 'q' as ChannelName, body: new Uint8Array(1) };
  const messages: OutgoingMessage[] = [plain, { ...plain, policy: { delayMs: 5, dueAt: 1_800_000_000_000 } }];
  const w = new ByteWriter();
  writeMessages(w, new NamesOut(), messages);
  writeProvenance(w, messages);
  const r = new ByteReader(w.buffer.subarray(0, w.length));
  const read = readMessages(r, new NamesIn());
  expect(read.map(({ policy }) => policy)).toEqual([undefined, { delayMs: 5 }]);
  readProvenance(r, read);
  expect(read.map(({ policy }) => policy)).toEqual(messages.map(({ policy }) => policy));
});
