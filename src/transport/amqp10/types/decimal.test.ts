import { expect, it } from 'vitest';
import { decimalText, formatDecimal, parseDecimal } from './decimal.ts';

it.each([
  ['0c4000000000000000000000000000fa', '250'],
  ['0c3c00000000000000000000000c0b61', '7893.45'],
  ['8c3e000000000000000000000000000f', '-1.5'],
  ['0c400000ffffffffffffffffffffffff', '79228162514264337593543950335'],
  ['0c080000000000000000000000000001', '0.0000000000000000000000000001'],
  ['303c00000000000000000000000c0b61', '7893.45'],
  ['31a000000000000f', '1.5'],
  ['6cb8967f', '9999999'],
])('reads %s as %s, and writes that value again', (hex, text) => {
  expect(formatDecimal(Buffer.from(hex, 'hex'))).toBe(text);
  expect(decimalText(parseDecimal(text)!)).toBe(text);
});

it.each(['', 'NaN', '1,5', '1'.repeat(35)])("does not write '%s'", (text) => {
  expect(parseDecimal(text)).toBeUndefined();
});
