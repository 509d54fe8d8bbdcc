import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';

const root = join(import.meta.dirname, '../../src');
const sources = readdirSync(root, { recursive: true, encoding: 'utf8' })
  .filter((file) => file.endsWith('.ts') && !file.endsWith('.test.ts'))
  .map((file) => ({ file: file.replaceAll('\\', '/'), text: readFileSync(join(root, file), 'utf8') }));
const socketUsers = sources.filter(({ text }) => /socket|Duplex|Readable/i.test(text));

function filesWith(pattern: RegExp): string[] {
  return socketUsers
    .filter(({ text }) => pattern.test(text))
    .map(({ file }) => file)
    .sort();
}

it('no method of a socket is replaced', () => {
  expect(filesWith(/(?<!\bthis)\._?(push|read|writev?|end|emit|on|pause|resume|destroy) = /)).toEqual([]);
});

it('only ConnectionInput pauses a connection, resumes it, or puts bytes back', () => {
  expect(filesWith(/(socket|stream|transport|client)\??(\.\w+\(.*\))?\.(pause|resume|unshift)\(/i)).toEqual([
    'transport/net/connection-input.ts',
  ]);
});

it("the listeners of a client's connection are added with eventsOf, which runs them in its scope", () => {
  const unscoped =
    /(socket|stream|response)( as \w+\))?\.(on|once|addListener|prepend\w*Listener)\((?!'error', \(\) => undefined\)[;.](?!on))/i;
  expect(
    filesWith(unscoped).filter((file) => /^(connectors|transport|ops|app\/cluster\/standby)\//.test(file)),
  ).toEqual([
    // Its requests to the leader.
    'app/cluster/standby/api.ts',
    'connectors/aws/other-services/upstream.ts',
    // An object of its own, whose events come from a scoped listener.
    'connectors/native/cloud-events/endpoints.ts',
    'transport/net/connection-scope.ts',
    // An I/O thread has no scopes. An error there ends only that thread.
    'transport/net/threads/served-socket.ts',
    'transport/outgoing/http-client.ts',
  ]);
});

it('output for clients goes through writeOutput, which charges it', () => {
  const writers = filesWith(/(socket|stream)\??\.write\(/i);
  expect(writers.filter((file) => /^(connectors|transport)\//.test(file))).toEqual([
    // A client of other brokers.
    'connectors/kafka/tools/client.ts',
    // These write to an HTTP/2 stream.
    'transport/grpc/call.ts',
    'transport/grpc/plain-request.ts',
    'transport/net/socket-memory.ts',
    // An I/O thread writes what the main thread has charged.
    'transport/net/threads/served-socket.ts',
    'transport/net/threads/thread.ts',
  ]);
});
