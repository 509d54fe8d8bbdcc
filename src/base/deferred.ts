/** A promise with its `resolve` and `reject` functions. */
export interface Deferred<T> {
  readonly promise: Promise<T>;
  readonly resolve: (value: T) => void;
  readonly reject: (error: Error) => void;
}

let lastResolve: unknown;
let lastReject: unknown;

// All promises share this executor, and `deferred` reads its results immediately. That saves a closure for every
// message.
const capture = (resolve: unknown, reject: unknown): void => {
  lastResolve = resolve;
  lastReject = reject;
};

export function deferred<T>(): Deferred<T> {
  const promise = new Promise<T>(capture);
  return {
    promise,
    resolve: lastResolve as (value: T) => void,
    reject: lastReject as (error: Error) => void,
  };
}
