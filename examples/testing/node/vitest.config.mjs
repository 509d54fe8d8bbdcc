import { defineConfig } from 'vitest/config';

export default defineConfig({
  test: {
    // Even with an emulator, Google's client would look for credentials on a metadata server.
    env: { METADATA_SERVER_DETECTION: 'none' },
    // These are longer than the tests' waits, whose errors explain more.
    hookTimeout: 60_000,
    testTimeout: 60_000,
  },
});
