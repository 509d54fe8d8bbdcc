import { describe, expect, it } from 'vitest';
import { decodeProperties, encodeProperties } from '../wire/properties.ts';
import { withEncodedValue, withPlainValue } from './value-bodies.ts';

const content = (type: string, hex: string) => ({
  route: Buffer.alloc(2),
  properties: encodeProperties({ type, appId: 'kept' }),
  body: Buffer.from(hex, 'hex'),
});

describe('value bodies', () => {
  it.each([
    ['amqp-1.0-string', '6869', '005377a1026869'],
    ['amqp-1.0-binary', 'ff', '005377a001ff'],
    ['amqp-1.0-string', '61'.repeat(256), `005377b100000100${'61'.repeat(256)}`],
  ])('converts %s in both directions', (type, plain, encoded) => {
    expect(withEncodedValue(content(type, plain))).toEqual(content('amqp-1.0', encoded));
    expect(withPlainValue(content('amqp-1.0', encoded))).toEqual(content(type, plain));
  });

  it.each([
    '',
    '005377',
    '005377a1',
    '005377b10000',
    '005377a1036869',
    '005377a101ff',
    '0053775407',
    '005375a00161',
  ])('leaves the body "%s" encoded', (hex) => {
    expect(decodeProperties(withPlainValue(content('amqp-1.0', hex)).properties).type).toBe('amqp-1.0');
  });

  it('encodes a string that is no longer text as binary', () => {
    expect(withEncodedValue(content('amqp-1.0-string', 'ff'))).toEqual(content('amqp-1.0', '005377a001ff'));
  });
});
