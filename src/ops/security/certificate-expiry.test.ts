import { expect, it, vi } from 'vitest';
import { ManualClock } from '../../base/clock.ts';
import { silentLog } from '../../base/log.ts';
import { CertificateExpiry } from './certificate-expiry.ts';

const DAY_MS = 86_400_000;

it('warns once a day in the last three weeks, then logs errors until the certificate is renewed', () => {
  const clock = new ManualClock(0);
  const log = { ...silentLog, warn: vi.fn(), error: vi.fn() };
  const expiry = new CertificateExpiry(clock, log);
  let server = 100 * DAY_MS;
  expiry.watch(() => ({ server, absent: -Infinity }));
  const linesAfter = (days: number): number[] => {
    clock.advance(days * DAY_MS);
    return [log.warn.mock.calls.length, log.error.mock.calls.length];
  };
  expect(linesAfter(79)).toEqual([0, 0]);
  expect(linesAfter(20)).toEqual([20, 0]);
  expect(linesAfter(2)).toEqual([20, 2]);
  server = 900 * DAY_MS;
  expect(linesAfter(5)).toEqual([20, 2]);
  expect(expiry.current()).toEqual({ server });
  expiry.stop();
  expect(clock.pending).toBe(0);
});
