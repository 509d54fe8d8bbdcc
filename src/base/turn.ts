/** Waits for one tick of the event loop, so that pending I/O is handled. It needs no clock. */
export function nextTurn(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}
