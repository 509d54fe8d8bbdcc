/** The only earlier release beside which a node runs. See docs/adr/0049. */
export const PREVIOUS_RELEASE = '0.8.0';

/**
 * The first release that has a service or a field. A service or field that is older than the previous release names the
 * previous release.
 */
export type Release = typeof PREVIOUS_RELEASE | '0.9.0';
