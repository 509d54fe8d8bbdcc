/**
 * Drops the stack of an error that a module keeps in a constant. Its frames would keep alive whatever first imported the module, such as
 * the scratch broker that checks the configuration.
 */
export function sharedError<E extends Error>(error: E): E {
  error.stack = String(error);
  return error;
}
