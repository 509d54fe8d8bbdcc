import { emulatorJar, startEmulator } from '../../clients/gcp/emulator.js';
import type { Suite } from '../suite.js';
import { DIFFERENCES } from './differences.js';
import { generate } from './generate.js';
import { PubSubSession } from './session.js';
import { simpler, type Step } from './steps.js';

const jar = emulatorJar();

export const suite: Suite<Step> = {
  referenceName: "Google's emulator",
  missing:
    jar === undefined
      ? "Java or Google's Pub/Sub emulator is missing. Install the Cloud SDK with it."
      : undefined,
  page: 'test/compare/README.md',
  environment: { STRICT_POINTS: 'all' },
  differences: DIFFERENCES,
  clusterDifferences: [],
  variations: ['pauses', 'disk'],
  async startReference() {
    const emulator = await startEmulator(jar!);
    return { endpoints: [{ port: () => emulator.port }], stop: () => emulator.stop() };
  },
  generate,
  simpler,
  open: async (server, { name }) => new PubSubSession(server, name),
};
