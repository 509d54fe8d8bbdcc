import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterAll, beforeAll } from 'vitest';

/** An HTTP endpoint for the resources of a test file. Returns the function that gives its URL. */
export function useHook(): () => string {
  const server = createServer((request, response) => void request.resume().on('end', () => response.end()));
  beforeAll(() => once(server.listen(0, '127.0.0.1'), 'listening'));
  afterAll(() => {
    server.close().closeAllConnections();
  });
  return () => `http://127.0.0.1:${(server.address() as AddressInfo).port}/`;
}

/** Replaces `$hook` with the endpoint's URL, and every other `$` with the name. */
export function filledIn<T>(value: T, name: string, hook: string): T {
  return JSON.parse(JSON.stringify(value).replaceAll('$hook', hook).replaceAll('$', name)) as T;
}
