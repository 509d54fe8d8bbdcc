import { cpSync, mkdirSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { embeddedBroker, stagePayload, type Payload } from '../payload.ts';
import { ROOT, VERSION } from '../stage.ts';
import { missingTool, runTool, type NodeRuntime, type PackageFolders, type PackageStep } from '../step.ts';

/** Keeps the SDK from calling Microsoft, changing the user's profile and leaving build servers behind. */
export const DOTNET_ENVIRONMENT = {
  DOTNET_CLI_TELEMETRY_OPTOUT: '1',
  DOTNET_CLI_WORKLOAD_UPDATE_NOTIFY_DISABLE: 'true',
  DOTNET_SKIP_WORKLOAD_INTEGRITY_CHECK: 'true',
  DOTNET_GENERATE_ASPNET_CERTIFICATE: 'false',
  DOTNET_NOLOGO: '1',
  MSBUILDDISABLENODEREUSE: '1',
  NuGetAudit: 'false',
  UseSharedCompilation: 'false',
} as const;

export const dotnetKit: PackageStep = {
  name: 'dotnet',
  missing: () => missingTool('the .NET SDK 8 or later', 'dotnet', 8),
  async build(folders, runtimes) {
    buildNugetPackage(folders, stagePayload(folders.scratch), await runtimes(), 'dotnet');
  },
};

/** SDK 8 needs no network for it. A later SDK downloads the reference assemblies of .NET 8. */
export function buildNugetPackage(
  { output, scratch }: PackageFolders,
  payload: Payload,
  runtimes: readonly NodeRuntime[],
  dotnet: string,
): void {
  const project = join(scratch, 'project');
  const filter = (path: string): boolean => !['bin', 'obj'].includes(basename(path));
  cpSync(join(ROOT, 'kits/dotnet'), project, { recursive: true, filter });
  mkdirSync(join(project, 'broker'));
  for (const { name, bytes } of embeddedBroker(payload, runtimes, 'broker/'))
    writeFileSync(join(project, name), bytes);
  runTool(project, [dotnet, 'pack', '--output', output, `-p:Version=${VERSION}`], DOTNET_ENVIRONMENT);
}
