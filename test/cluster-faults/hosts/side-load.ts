/** Clients that run beside the workload, and check something other than a queue. */
export interface SideLoad {
  /** Waits until they have made progress. Throws at a violated guarantee. */
  check(): Promise<void>;
  /** Makes the last checks, and returns a summary. */
  finish(): Promise<string>;
  stop(): Promise<unknown>;
}
