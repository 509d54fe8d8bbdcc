/** Tells the audit log which operation a refused right was needed for. The gatekeeper sees only the right. */
import { AsyncLocalStorage } from 'node:async_hooks';

/** Work that a request leaves behind keeps its context, so the name is removed when the request ends. */
const requests = new AsyncLocalStorage<{ operation: string | undefined }>();
let checked: string | undefined;

export function attemptedOperation(): string | undefined {
  return requests.getStore()?.operation ?? checked;
}

/** For a check that does not wait. It is cheap enough for every request. */
export function checkAs<T>(operation: string, check: () => T): T {
  checked = operation;
  try {
    return check();
  } finally {
    checked = undefined;
  }
}

/** For a request whose rights are checked by the operations that it runs. */
export async function attemptAs<T>(operation: string, request: () => Promise<T>): Promise<T> {
  const context: { operation: string | undefined } = { operation };
  try {
    return await requests.run(context, request);
  } finally {
    context.operation = undefined;
  }
}
