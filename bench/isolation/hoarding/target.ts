import type { Protocol, Scene } from '../case.js';

/** Large, and within the limits of every protocol. */
export const TEXT = 'x'.repeat(200 * 1024);
export const BODY = Buffer.from(TEXT);

/** Sends one message, and resolves when the broker has taken it. */
export type Send = () => Promise<unknown>;

/** How one protocol's clients make the broker hold memory. Each function gets the name of the case's queue or topic. */
export interface Target {
  readonly protocol: Protocol;
  readonly variant?: string;
  readonly listener: string;
  /** Each consumer gets every message, and only those that are sent after it has subscribed. */
  readonly isLive?: true;
  /** Creates the resource, and defers its deletion. */
  readonly create?: (scene: Scene, name: string) => unknown;
  readonly openSender: (scene: Scene, name: string) => Send | Promise<Send>;
  /** Connects and asks for as many messages as it can. It settles none. */
  readonly consume?: (scene: Scene, name: string) => Promise<unknown>;
  /** Like `openSender`, in a transaction that never ends. */
  readonly openTransaction?: (scene: Scene, name: string) => Promise<Send>;
}

export const ignore = (): void => undefined;
