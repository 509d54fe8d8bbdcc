// The examples of the previous release's manual that need an upgrade step. Empty the lists after a release.

export interface Break {
  readonly page: string;
  /** A text that only one block of the page has. */
  readonly from: string;
  /** That text after the upgrade step. */
  readonly to: string;
  /** The words of the step in the changelog. */
  readonly step: string;
}

export const BREAKS: readonly Break[] = [
  {
    page: 'docs/tutorial.md',
    from: 'strict: true,',
    to: "strict: true, strictPoints: ['-sqs-sender-policy'],",
    step: 'add `-NAME` to `STRICT_POINTS`',
  },
  {
    page: 'docs/backup-and-upgrade.md',
    from: 'polymq cluster finalize',
    to: '# polymq cluster finalize',
    step: 'Remove them from scripts',
  },
];

/** The beginnings of the warnings that the previous release gave for its examples, and this one has no reason for. */
export const ENDED_WARNINGS: readonly string[] = ['Some ports ask for a login'];
