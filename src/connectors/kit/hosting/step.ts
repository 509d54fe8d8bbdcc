/** Work that is done once, however many callers wait for it. If it fails, the next caller tries again. */
export class Step<T> {
  /** Undefined before the first run and after a failure. */
  result: Promise<T> | undefined;

  run(work: () => Promise<T>): Promise<T> {
    return (this.result ??= work().catch((error: unknown) => {
      this.result = undefined;
      throw error;
    }));
  }
}
