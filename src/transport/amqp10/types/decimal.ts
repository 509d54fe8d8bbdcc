/** Decimals in IEEE 754's binary integer encoding, and in the variant that Microsoft's .NET library writes. */
import type { Value } from './value.ts';

/** The width and the bias of the exponent, by the number of bytes. */
const LAYOUTS: Readonly<Record<number, readonly [bigint, number]>> = { 4: [8n, 101], 8: [10n, 398] };
const LAYOUT_128 = [14n, 6176] as const;
/** Microsoft.Azure.Amqp writes the exponents of .NET, which are 0 to -28, too low by this much. It reads both forms. */
const DOTNET_SHIFT = 4608;
const DOTNET_SCALE_MAX = 28;
const DIGITS_MAX = 34;

/** The exact value of a decimal's bytes, such as `-1.50`, in a form that `Number` reads. */
export function formatDecimal(bytes: Buffer): string {
  const [exponentBits, bias] = LAYOUTS[bytes.length] ?? LAYOUT_128;
  const width = BigInt(bytes.length * 8);
  const bits = BigInt(`0x${bytes.toString('hex')}`);
  const field = (from: bigint, count: bigint): bigint => (bits >> from) & ((1n << count) - 1n);
  const sign = field(width - 1n, 1n) === 1n ? '-' : '';
  if (field(width - 5n, 4n) === 15n) return field(width - 6n, 1n) === 1n ? 'NaN' : `${sign}Infinity`;
  // A large coefficient leaves out its first three bits, which are 100.
  const isLarge = field(width - 3n, 2n) === 3n;
  const coefficientBits = width - exponentBits - (isLarge ? 3n : 1n);
  const coefficient = field(0n, coefficientBits) | (isLarge ? 4n << coefficientBits : 0n);
  const exponent = Number(field(coefficientBits, exponentBits)) - bias;
  const isDotnet = exponent <= -DOTNET_SHIFT && exponent >= -DOTNET_SHIFT - DOTNET_SCALE_MAX;
  return sign + placePoint(coefficient, isDotnet ? exponent + DOTNET_SHIFT : exponent);
}

function placePoint(coefficient: bigint, exponent: number): string {
  if (Math.abs(exponent) > DIGITS_MAX) return `${coefficient}e${exponent}`;
  if (exponent >= 0) return String(coefficient * 10n ** BigInt(exponent));
  const digits = String(coefficient).padStart(1 - exponent, '0');
  return `${digits.slice(0, exponent)}.${digits.slice(exponent)}`;
}

/** Undefined for a value that is not a decimal. */
export function decimalText({ type, value }: Value): string | undefined {
  return type === 'decimal32' || type === 'decimal64' || type === 'decimal128'
    ? formatDecimal(value)
    : undefined;
}

/** A `decimal128` in IEEE's encoding. Undefined unless the text is a finite number that fits exactly. */
export function parseDecimal(text: string): Value | undefined {
  const [, sign, whole, fraction = '', power = '0'] =
    /^(-?)(\d+)(?:\.(\d+))?(?:e([+-]?\d{1,3}))?$/i.exec(text) ?? [];
  if (whole === undefined || fraction.length > DIGITS_MAX) return undefined;
  const digits = (whole + fraction).replace(/^0+/, '');
  if (digits.length > DIGITS_MAX) return undefined;
  const exponent = BigInt(Number(power) - fraction.length + LAYOUT_128[1]);
  const bits = (BigInt(sign === '-') << 127n) | (exponent << 113n) | BigInt(digits);
  return { type: 'decimal128', value: Buffer.from(bits.toString(16).padStart(32, '0'), 'hex') };
}
