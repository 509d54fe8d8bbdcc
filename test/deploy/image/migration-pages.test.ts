// Starts each page's compose service as a container, and runs the page's commands against its published ports.
import { execFile } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { describe, it } from 'vitest';
import { checksOf, filesOf, serviceUnder } from '../../support/deploy-files/migration-pages.ts';
import { folderWith, startHealthy } from './podman.ts';
import { DEV_IMAGE, PROJECT } from './workspace.ts';

const PAGES = join(PROJECT, 'docs/migrate');
/** The image's AWS CLI, so that this machine needs none. */
const AWS_FUNCTION = `aws() { podman run --rm --network=host --env='AWS_*' --entrypoint=aws ${DEV_IMAGE} "$@"; }`;

const hasService = (name: string): boolean =>
  readFileSync(join(PAGES, name), 'utf8').includes('## Change the image');

describe('the migration pages', () => {
  const names = readdirSync(PAGES).filter(hasService);

  it.each(names)('%s: the service becomes healthy and the commands work', async (name) => {
    const page = readFileSync(join(PAGES, name), 'utf8');
    const {
      image,
      command,
      ports,
      environment = {},
      volumes = [],
      healthcheck,
    } = serviceUnder(page, 'Change the image');
    const folder = folderWith(filesOf(page));
    const id = await startHealthy(
      ...ports.map((mapping) => `--publish=${mapping}`),
      ...Object.entries(environment).map(([variable, value]) => `--env=${variable}=${value}`),
      ...volumes.map((mapping) => `--volume=${join(folder, mapping)}`),
      `--health-cmd=${JSON.stringify(['CMD-SHELL', healthcheck.test])}`,
      image,
      ...(command?.split(' ') ?? []),
    );
    const { script, verify } = checksOf(page);
    const env = Object.fromEntries(Object.entries(process.env).filter(([key]) => !key.startsWith('AWS_')));
    // Stands in for `docker compose exec SERVICE`.
    const docker = `docker() { shift 3; podman exec ${id} "$@"; }`;
    verify(
      (await promisify(execFile)('sh', ['-ec', `${AWS_FUNCTION}\n${docker}\n${script}`], { env })).stdout,
    );
  });
});
