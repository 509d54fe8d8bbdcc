/** What can go wrong with a message. */
export type Verdict = 'lost' | 'repeated' | 'reordered' | 'altered' | 'unexpected';

/** The broker has broken a guarantee. A suite that checks more than messages adds verdicts of its own. */
export class Violation<V extends string = Verdict> extends Error {
  override readonly name = 'Violation';
  readonly verdict: V;

  constructor(verdict: V, message: string) {
    super(message);
    this.verdict = verdict;
  }
}
