import { expect, it } from 'vitest';
import { clientOrigin } from '../../src/transport/http/client-origin.ts';

it.each<[Record<string, string>, string]>([
  [{ 'x-forwarded-proto': 'https, http' }, 'https://inner:4566'],
  [{ 'x-forwarded-proto': 'http,https' }, 'http://inner:4566'],
  [{ 'x-forwarded-host': 'outer:8443, middle' }, 'http://outer:8443'],
  [{ 'x-forwarded-host': 'outer, middle', 'x-forwarded-port': '8443, 80' }, 'http://outer:8443'],
  [{ 'x-forwarded-host': '[::1]', 'x-forwarded-port': '8443' }, 'http://[::1]:8443'],
  [{ 'x-forwarded-host': 'outer', 'x-forwarded-proto': 'https', 'x-forwarded-port': '443' }, 'https://outer'],
  [{ 'x-forwarded-port': '8000' }, 'http://inner:4566'],
  [{ 'x-forwarded-host': 'outer/path', 'x-forwarded-proto': 'ftp' }, 'http://inner:4566'],
  [{ 'x-forwarded-host': 'outer', 'x-forwarded-port': '99999' }, 'http://outer'],
  [
    { forwarded: 'for=192.0.2.1;Proto=https;host="outer:8443", proto=http;host=middle' },
    'https://outer:8443',
  ],
])('the proxy headers %j give %s', (headers, origin) => {
  const header = (name: string): string | undefined => (name === 'host' ? 'inner:4566' : headers[name]);
  expect(clientOrigin(header, false, 'localhost')).toBe(origin);
});
