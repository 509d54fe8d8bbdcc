import { emulatorJar, startEmulator } from '../../clients/gcp/emulator.ts';
import type { Suite } from '../suite.ts';
import { DIFFERENCES } from './differences.ts';
import { generate } from './generate.ts';
import { PubSubSession } from './session.ts';
import { simpler, type Step } from './steps.ts';

const jar = emulatorJar();

export const suite: Suite<Step> = {
  referenceName: "Google's emulator",
  missing:
    jar === undefined
      ? "Java or Google's Pub/Sub emulator is missing. Install the Cloud SDK with it."
      : undefined,
  page: 'test/compare/README.md',
  environment: { STRICT_ENABLE: 'true' },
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
