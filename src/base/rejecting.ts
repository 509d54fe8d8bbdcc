/** Turns an error that `start` throws into a rejection. An async function would too, but its result would come three microtasks later. */
export function rejecting<T>(start: () => Promise<T>): Promise<T> {
  try {
    return start();
  } catch (caught) {
    return Promise.reject(caught instanceof Error ? caught : new Error(String(caught)));
  }
}
