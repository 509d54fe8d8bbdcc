import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { channelNameProblem } from '../../../core/channel-name.ts';
import { QueueChannelMapping } from './queue-channel.ts';

const strict = new QueueChannelMapping({ defaultVhost: 'default', strict: true });
const lenient = new QueueChannelMapping({ defaultVhost: 'default', strict: false });

describe('queue names', () => {
  it('map to channel names', () => {
    const rows = [
      ['orders', '/', 'amqp.default.orders'],
      ['hello', '/', 'amqp.default.hello'],
      ['probe.q', '/', 'amqp.default.probe.q'],
      ['jobs', 'workers', 'amqp.workers.jobs'],
    ] as const;
    for (const [queue, vhost, channel] of rows) {
      expect(strict.channelOf(strict.vhostSegment(vhost), queue)).toBe(channel);
      expect(lenient.channelOf(lenient.vhostSegment(vhost), queue)).toBe(channel);
    }
  });

  it('are refused with 406 for queues and 402 for virtual hosts', () => {
    for (const name of ['a;b', 'a:b', 'a*b', 'a>b', 'a b', 'a\tb', 'a.']) {
      expect(() => strict.channelOf('default', name)).toThrow(
        expect.objectContaining({ code: 406, hard: false }),
      );
      expect(() => strict.vhostSegment(name)).toThrow(expect.objectContaining({ code: 402, hard: true }));
    }
    expect(() => strict.vhostSegment(strict.vhostSegment('a.b'))).toThrow(
      expect.objectContaining({ code: 402 }),
    );
    expect(() => strict.vhostSegment('default')).toThrow(expect.objectContaining({ code: 402 }));
    expect(() => strict.channelOf('default', 'x'.repeat(243))).toThrow(
      expect.objectContaining({ code: 406 }),
    );
    expect(strict.channelOf('default', 'x'.repeat(242))).toHaveLength(255);
  });

  it('are legal and distinct once encoded', async () => {
    const name = fc.string({
      unit: fc.constantFrom('a', '.', ':', '%', ' ', '>', 'é', '3', 'A'),
      minLength: 1,
      maxLength: 8,
    });
    await fc.assert(
      fc.property(name, name, name, name, (vhostA, queueA, vhostB, queueB) => {
        const a = lenient.channelOf(lenient.vhostSegment(vhostA), queueA);
        const b = lenient.channelOf(lenient.vhostSegment(vhostB), queueB);
        expect(channelNameProblem(a)).toBeUndefined();
        expect(a === b).toBe(vhostA === vhostB && queueA === queueB);
      }),
    );
  });
});
