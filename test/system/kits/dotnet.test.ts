import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { buildNugetPackage, DOTNET_ENVIRONMENT } from '../../../scripts/release/kits/dotnet.ts';
import { VERSION } from '../../../scripts/release/stage.ts';
import { dotnetSdk } from '../../support/harness/foreign.ts';
import { testKit } from './scenarios.ts';
import { CAN_RUN, runtimes, useWorkspace } from './workspace.ts';

const createProject = useWorkspace();

describe.runIf(CAN_RUN && dotnetSdk())('the .NET kit', () => {
  const kit = testKit(
    async () => {
      const dotnet = dotnetSdk()!;
      const project = createProject('dotnet');
      const { output, scratch } = project.folders;
      buildNugetPackage(project.folders, project.payload, runtimes(), dotnet);
      const env = { ...DOTNET_ENVIRONMENT, NUGET_PACKAGES: join(scratch, 'packages') };
      await project.build(
        [dotnet, 'add', 'package', 'Polymq.Testing', '--version', VERSION, '--source', output],
        env,
      );
      await project.build([dotnet, 'build', '--source', output, '--output', 'out'], env);
      return {
        project,
        runAll: (more) => project.run([dotnet, 'out/Scenarios.dll'], more),
        startKept: (more) => project.start([dotnet, 'out/Scenarios.dll', 'kept'], more),
        runKilled: (more) => project.run([dotnet, 'out/Scenarios.dll', 'killed'], more),
      };
    },
    { sns: { title: "gives SNS envelopes a certificate URL at AWS's host" } },
  );

  it('leaves one copy in the cache when two processes unpack', () => {
    expect(readdirSync(kit().project.cache)).toEqual([expect.stringContaining(VERSION)]);
  });

  it('explains a cache that cannot be written', async () => {
    expect(await kit().runKilled({ POLYMQ_KIT_CACHE: 'polymq.yaml' })).toContain('Set POLYMQ_KIT_CACHE');
  });
});
