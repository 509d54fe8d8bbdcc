/** `npm run test:setup` and the test must build with the same options, or the test would miss the caches. */
export const BUILD_ENVIRONMENT = {
  CGO_ENABLED: '0',
  // Without the optimising compiler, a short-lived JVM needs half the CPU time.
  JAVA_TOOL_OPTIONS: '-XX:TieredStopAtLevel=1 -XX:+UseSerialGC',
} as const;
