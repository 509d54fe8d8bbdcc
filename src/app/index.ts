// The package's main entry. It publishes only what the manual shows. Our own tests import start.ts, whose types have more.
import type { StartPolymq } from './library-types.ts';
import type { ConfigOverrides } from './read-config.ts';
import { startPolymq as start } from './start.ts';

export type { Address, RunningBroker, StartOptions } from './library-types.ts';

// The file's forms of a value are wider than the parsed ones. The start checks each value.
export const startPolymq: StartPolymq = (options) =>
  start(options as { config?: ConfigOverrides } | undefined);
