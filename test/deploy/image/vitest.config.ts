import { defineConfig } from 'vitest/config';

/** `npm run test:image` runs these tests. The files run one after another, because the migration pages publish fixed ports. */
export default defineConfig({
  test: {
    include: ['test/deploy/image/*.test.ts'],
    fileParallelism: false,
    testTimeout: 300_000,
    hookTimeout: 120_000,
    expect: { poll: { timeout: 120_000, interval: 500 } },
    env: { METADATA_SERVER_DETECTION: 'none', AWS_EC2_METADATA_DISABLED: 'true', no_proxy: '*' },
  },
});
