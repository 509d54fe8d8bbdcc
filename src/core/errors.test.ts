import { once } from 'node:events';
import { connect } from 'node:net';
import { expect, it } from 'vitest';
import { freePort } from '../../test/support/harness/free-port.ts';
import { describeError } from './errors.ts';

it('describes each failed address of a host, for which Node has no message of its own', async () => {
  const port = await freePort();
  const addresses = [
    { address: '127.0.0.1', family: 4 },
    { address: '::1', family: 6 },
  ];
  const socket = connect({
    host: 'both.test',
    port,
    lookup: (_host, _options, done) => process.nextTick(done, null, addresses),
  });
  const [error] = await once(socket, 'error');
  expect(describeError(error)).toMatch(
    new RegExp(`^connect ECONNREFUSED 127.0.0.1:${port}; connect E\\w+ ::1:${port}`),
  );
});
