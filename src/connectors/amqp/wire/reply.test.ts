import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { QueueChannelMapping } from '../mapping/queue-channel.ts';
import { ReplyError } from './reply.ts';

const mapping = new QueueChannelMapping({ defaultVhost: 'default', strict: true });
const RULE =
  "' contains one of ';', ':', '*', '>' or white space; CONNECTORS_AMQP_STRICT_NAMES=false allows it";

function refusalOf(action: () => unknown): string {
  try {
    action();
  } catch (error) {
    return (error as ReplyError).replyText;
  }
  throw new Error('The name was accepted');
}

const replyTo = (explanation: string): string => new ReplyError(406, explanation).replyText;

describe('a reply text', () => {
  it('is unchanged at 255 bytes', () => {
    const explanation = `queue '${'q'.repeat(218)}' in use`;
    expect(replyTo(explanation)).toBe(`PRECONDITION_FAILED - ${explanation}`);
    expect(replyTo(explanation)).toHaveLength(255);
  });

  it('keeps the rule and the setting of a refused name, whatever the name holds', async () => {
    const unit = fc.constantFrom('a', 'é', '€', '😀', "'", '"', ' ', "' ", " '", '\n', 'name');
    await fc.assert(
      fc.property(fc.string({ unit, minLength: 30, maxLength: 255, size: 'max' }), (rest) => {
        const name = `a:${rest}`;
        for (const text of [
          refusalOf(() => mapping.channelOf('default', name)),
          refusalOf(() => mapping.vhostSegment(name)),
        ]) {
          expect(text).toMatch(/^\w+ - (queue|vhost) name 'a:/);
          expect(text.slice(-RULE.length)).toBe(RULE);
          expect(Buffer.byteLength(text)).toBeLessThanOrEqual(255);
          expect(Buffer.from(text).toString()).toBe(text);
          expect(text).not.toContain('\ufffd');
        }
      }),
      { seed: 1, numRuns: 500 },
    );
  });

  it('cuts each long name, and leaves short ones whole', () => {
    const [topic, exchange, vhost] = ['t', 'é', '😀'].map((letter) => letter.repeat(120));
    expect(
      replyTo(
        `access to topic '${topic}' in exchange '${exchange}' in vhost '${vhost}' refused for user 'ann'`,
      ),
    ).toMatch(/topic 't+\.{3}' in exchange 'é+\.{3}' in vhost '😀+\.{3}' refused for user 'ann'$/u);
  });

  it('keeps the words after a name without quotes, and after a very long value', () => {
    expect(replyTo(`vhost ${'v'.repeat(255)} not found: limit is reached`)).toMatch(
      /- vhost v+\.{3}v* not found: limit is reached$/,
    );
    expect(replyTo(`invalid expiration '${'9'.repeat(100_000)}': too large`)).toMatch(
      /- invalid expiration '9+\.{3}': too large$/,
    );
  });
});
