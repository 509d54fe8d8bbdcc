const UNITS = [
  ['day', 86_400_000],
  ['hour', 3_600_000],
  ['minute', 60_000],
] as const;

export function messages(count: number): string {
  return count === 1 ? '1 message' : `${count} messages`;
}

/** In the largest unit of which it has at least two. */
export function formatSpan(ms: number): string {
  const [unit, unitMs] = UNITS.find(([, length]) => ms >= 2 * length) ?? ['second', 1000];
  const count = Math.max(1, Math.floor(ms / unitMs));
  return `${count} ${unit}${count === 1 ? '' : 's'}`;
}

export function withStop(text: string): string {
  return text.endsWith('.') ? text : `${text}.`;
}
