import { keepOpenNotice, keepOpenSeconds } from '../dev/keep-open.ts';
import { Connection } from './connection.ts';
import { blockOnce, checkAfterTests, describeFailedTest, messageOf } from './keep-open.ts';
import type { Call } from './thread.ts';
import type { StartTestBroker, TestBroker } from './types.ts';

export type * from './types.ts';

/** Starts a broker for tests: dev profile, in memory, on free loopback ports. See docs/testing.md. */
export const startTestBroker: StartTestBroker = async (options = {}) => {
  // eslint-disable-next-line no-restricted-syntax -- this is the entry point in the tests' process
  const seconds = keepOpenSeconds(process.env);
  const connection = new Connection();
  const started = await connection
    .call<Pick<TestBroker, 'env' | 'endpoints' | 'ports'>>('start', options)
    .catch(async (error: unknown) => {
      await connection.close();
      throw error;
    });
  let stopping: Promise<void> | undefined;
  const keepOpenAfter = (failure: string | undefined): void => {
    if (seconds === 0 || stopping !== undefined) return;
    const notice = keepOpenNotice(seconds, started.endpoints);
    blockOnce(failure === undefined ? notice : `\n${failure}${notice}`, seconds);
  };
  /** Runs before the traces are removed. */
  const keepOpenIfFailed = (): void => {
    const failure = seconds > 0 ? describeFailedTest() : undefined;
    if (failure !== undefined) keepOpenAfter(failure);
  };
  const watchTests = (): void => {
    if (seconds > 0) checkAfterTests(keepOpenIfFailed);
  };
  watchTests();
  const stop = (): Promise<void> => {
    keepOpenIfFailed();
    return (stopping ??= connection.call<undefined>('stop').finally(() => connection.close()));
  };
  const check = async <Result>(method: Call['method'], query: unknown): Promise<Result> => {
    try {
      return await connection.call<Result>(method, query);
    } catch (error) {
      keepOpenAfter(messageOf(error));
      throw error;
    }
  };
  return {
    ...started,
    waitForMessage: (query) => check('waitForMessage', query),
    expectNoMessage: (query) => check('expectNoMessage', query),
    waitUntilIdle: (query) => check('waitUntilIdle', query),
    waitForConsumer: (query) => check('waitForConsumer', query),
    startOutage: (mode) => connection.call('startOutage', { mode }),
    endOutage: () => connection.call('endOutage'),
    trace: (query) => connection.call('trace', query),
    clock: {
      advance: (advanceMs) => connection.call('advance', { advanceMs }),
      now: () => connection.call('now'),
    },
    faults: {
      add: (fault) => connection.call('addFault', fault),
      list: () => connection.call('listFaults'),
      remove: (id) => connection.call('removeFault', id),
      clear: () => connection.call('clearFaults'),
    },
    reset: (how) => {
      keepOpenIfFailed();
      watchTests();
      return connection.call('reset', how);
    },
    keepOpen: () => keepOpenAfter(undefined),
    stop,
    [Symbol.asyncDispose]: stop,
  };
};
