/** The first NATS server release, as major and minor version, with each feature. This is the only place that compares versions. */
const FIRST_RELEASE = {
  /**
   * A replica that restarts replays a purge with its subject and bound. Up to 2.9.17 it purges the whole stream instead (nats-server
   * issue 4196). Work-around: `delete-each.ts`.
   */
  safePurge: [2, 10],
  /** The servers report which way a message takes. */
  messageTracing: [2, 11],
  /**
   * The stream's leader rejects a message before it is replicated. Earlier, each replica rejects it on its own, and the replicas can
   * diverge. Work-around: `without-refusals.ts`.
   */
  safeRejection: [2, 12],
  /** A stream's leader steps down in favour of a named server, and reports since when it has led. */
  leaderPlacement: [2, 12],
  /** A limit for each subject gives a stream smaller file blocks. Older servers keep the stream settings that they were tested with. */
  smallBlocks: [2, 12],
} as const;

export type NatsFeature = keyof typeof FIRST_RELEASE;

/** A version that is missing or cannot be parsed has no features, so that every work-around applies. */
export function supports(version: string | undefined, feature: NatsFeature): boolean {
  const [major = 0, minor = 0] = (version ?? '').split('.').map(Number);
  const [firstMajor, firstMinor] = FIRST_RELEASE[feature];
  return major > firstMajor || (major === firstMajor && minor >= firstMinor);
}
