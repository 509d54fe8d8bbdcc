/* Losses and repeats that a test causes in the real broker, behind the backs of a script's clients. */
import type { AnyStep, Server, Session, SessionOptions, Suite } from './suite.ts';

export interface Plant<Step = AnyStep> {
  /** The name of the intended difference that the last step meets. */
  readonly entry: string;
  readonly steps: readonly Step[];
  /** Acts on Polymq directly after the last step. It may return a session of its own, which is closed with the script's. */
  tamper(server: Server, options: SessionOptions): Promise<Session<never> | undefined>;
  readonly finds: readonly [verdict: 'lost' | 'repeated', message: string];
}

type Tampered = AnyStep & Partial<Pick<Plant, 'tamper'>>;

/** Takes steps in a second session, which uses the script's names. */
export function byAccomplice<Step>(
  open: (server: Server, options: SessionOptions) => Session<Step> | Promise<Session<Step>>,
  steps: readonly Step[],
): Plant['tamper'] {
  return async (server, options) => {
    const session = await open(server, { ...options, keepsBooks: false });
    for (const step of steps) await session.perform(step);
    return session;
  };
}

export function tamperedSteps(plant: Plant): Tampered[] {
  return plant.steps.with(-1, { ...plant.steps.at(-1)!, tamper: plant.tamper.bind(plant) } as Tampered);
}

/** The same suite, in which Polymq's session also runs the `tamper` of a step. */
export function withTampering(suite: Suite): Suite {
  return {
    ...suite,
    async open(server, options) {
      const session = await suite.open(server, options);
      if (!options.keepsBooks) return session;
      let accomplice: Session<never> | undefined;
      return {
        async perform(step: Tampered) {
          await session.perform(step);
          accomplice ??= await step.tamper?.(server, options);
        },
        observe: () => session.observe(),
        drain: (patience) => session.drain(patience),
        async close() {
          await accomplice?.close();
          await session.close();
        },
      };
    },
  };
}
