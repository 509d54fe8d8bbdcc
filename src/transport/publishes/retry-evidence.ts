/**
 * Finds out whether a client repeats refused publishes (ADR-0100). Equal publishes alone do not show that, because they can be the copies of
 * different messages. But a relay that does not wait for answers settles all those messages before it publishes again. A client that has
 * sent one publish more often than it then settles messages has therefore repeated it.
 */
export class RetryEvidence {
  isProven = false;
  /** The number of publishes before the last removal. */
  #beforeRemoval = -1;
  /** The most attempts of one publish since then. */
  #mostAttempts = 0;
  /** The most attempts before the last run of removals, less the removals of that run. */
  #unexplained = 0;

  /** Call it when an acknowledgement or a rejection arrives. Returns whether it is the first since the client's last publish. */
  onRemoval(publishes: number): boolean {
    const isFirst = publishes > this.#beforeRemoval;
    if (isFirst) {
      this.#beforeRemoval = publishes;
      this.#unexplained = this.#mostAttempts;
      this.#mostAttempts = 0;
    }
    this.#unexplained--;
    return isFirst;
  }

  /** A later publish shows that the last run of removals is complete. Returns whether that has brought the proof. */
  onPublish(number: number): boolean {
    if (this.#unexplained <= 0 || number <= this.#beforeRemoval) return false;
    this.#unexplained = 0;
    this.isProven = true;
    return true;
  }

  hasRemovalAfter(publish: number): boolean {
    return publish <= this.#beforeRemoval;
  }

  /** Only attempts that end with a stored publish count, because a client that retries settles its message after that. */
  onRetryStored(attempts: number): void {
    this.#mostAttempts = Math.max(this.#mostAttempts, attempts);
  }
}
