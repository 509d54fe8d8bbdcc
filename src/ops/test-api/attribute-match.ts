/** Bytes that are not UTF-8 are all shown as this character. */
const REPLACEMENT = '\ufffd';
const FRACTION = /^-?\d+\.\d+(?:e[+-]?\d+)?$/i;

/** Whether one of an attribute's values is the wanted one. Undefined if binary values leave that open. */
export function matchesAttribute(
  wanted: string | number | bigint | boolean,
  values: readonly string[],
): boolean | undefined {
  const text = String(wanted);
  // A binary value is there twice: as text and in Base64.
  if (values.includes(text)) return text.includes(REPLACEMENT) && values.length > 1 ? undefined : true;
  if (typeof wanted === 'boolean') return values.some((value) => value.toLowerCase() === text);
  if (typeof wanted !== 'string')
    return values.some((value) => FRACTION.test(value) && Number(value) === wanted);
  // Schema Registry's formats begin with a zero byte, and keep strings as they are.
  return text !== '' && values.some((value) => value.startsWith('\0') && value.includes(text))
    ? undefined
    : false;
}
