import { mergeConfig } from 'vitest/config';
import config from './vitest.config.mjs';

// Polymq is linked instead of installed, so Vitest would compile its dist/ as a part of the project.
export default mergeConfig(config, {
  test: { runner: './rounds.mjs', server: { deps: { external: [/\/dist\//] } } },
});
