const MILLISECONDS_BY_UNIT: Readonly<Record<string, number>> = {
  H: 3_600_000,
  M: 60_000,
  S: 1000,
  m: 1,
  u: 0.001,
  n: 0.000001,
};

/**
 * Parses a `grpc-timeout` into milliseconds, rounded up. Returns undefined if it is malformed. Eight digits and a unit
 * allow 11,000 years, and large values do occur: Google's Python client sends 136 years with every ordered publish.
 */
export function timeoutMs(text: string): number | undefined {
  if (!/^\d{1,8}[HMSmun]$/.test(text)) return undefined;
  return Math.ceil(Number(text.slice(0, -1)) * (MILLISECONDS_BY_UNIT[text.slice(-1)] ?? 0));
}
