/// <reference types="node" preserve="true" />
// The reference gives the published types Node's globals, which TypeScript 6 no longer includes by default.

/** The broker as a library: `startPolymq` runs one in this process. */
export { startPolymq, type RunningBroker, type StartOptions } from './start.ts';
export type { ConfigOverrides } from './read-config.ts';
export type { Config } from './settings.ts';
