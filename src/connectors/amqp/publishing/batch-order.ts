/**
 * Begins the batches of one connection in order. They may overlap, except with a wide one: its parts are stored over several turns, so it
 * begins when the earlier batches have ended, and the later ones wait for its end.
 */
export class BatchOrder<Batch extends { readonly isWide: boolean }> {
  readonly #begin: (batch: Batch) => void;
  readonly #waiting: Batch[] = [];
  #underWay = 0;
  #isWideUnderWay = false;

  constructor(begin: (batch: Batch) => void) {
    this.#begin = begin;
  }

  add(batch: Batch): void {
    if (this.#waiting.length === 0 && this.#mayBegin(batch)) this.#start(batch);
    else this.#waiting.push(batch);
  }

  /** Call it once for each batch that has begun, or that `takeWaiting` has returned. */
  end(): void {
    if (--this.#underWay > 0) return;
    this.#isWideUnderWay = false;
    while (this.#waiting[0] !== undefined && this.#mayBegin(this.#waiting[0]))
      this.#start(this.#waiting.shift() as Batch);
  }

  /** Removes the batches that have not begun. */
  takeWaiting(): readonly Batch[] {
    this.#underWay += this.#waiting.length;
    return this.#waiting.splice(0);
  }

  #mayBegin({ isWide }: Batch): boolean {
    return isWide ? this.#underWay === 0 : !this.#isWideUnderWay;
  }

  #start(batch: Batch): void {
    this.#underWay++;
    this.#isWideUnderWay = batch.isWide;
    this.#begin(batch);
  }
}
