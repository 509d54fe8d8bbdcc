/** The only earlier release beside which a node runs. See docs/adr/0087. */
export const PREVIOUS_RELEASE = '0.7.0';

/** The first release that has a service or a field. What is older than the previous release is dated to that one. */
export type Release = typeof PREVIOUS_RELEASE | '0.8.0';
