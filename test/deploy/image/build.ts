// Builds both targets of the Dockerfile. scripts/test-image.ts runs this in its own mount namespace, with the machine's network.
import { existsSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { ensureBaseImage } from './base-image.ts';
import {
  containerLimits,
  DEV_IMAGE,
  outputOf,
  PROJECT,
  run,
  SCRATCH,
  SERVER_IMAGE,
  usePrivatePodman,
} from './workspace.ts';

const AUTHORITIES = '/etc/build-authorities.pem';
/** Layers of earlier builds speed up the next one, and are deleted after this time. */
const LAYER_CACHE_AGE = '24h';

/** Mounts that give the build this machine's package mirrors and certificate authorities. None of them becomes part of an image. */
function machineConfiguration(): string[] {
  const { env } = process;
  const bundle = [
    env['NODE_EXTRA_CA_CERTS'],
    env['SSL_CERT_FILE'],
    '/etc/ssl/certs/ca-certificates.crt',
  ].find((path) => path !== undefined && existsSync(path));
  const index = env['PIP_INDEX_URL'] ?? outputOf('pip', ['config', 'get', 'global.index-url']);
  const files = {
    '/usr/local/etc/npmrc': [
      `registry=${outputOf('npm', ['config', 'get', 'registry'])}`,
      bundle && `cafile=${AUTHORITIES}`,
    ],
    '/etc/pip.conf': ['[global]', index && `index-url = ${index}`, bundle && `cert = ${AUTHORITIES}`],
    '/etc/apt/apt.conf.d/90proxy': [outputOf('apt-config', ['dump', 'Acquire::http::Proxy'])],
  };
  const mounts = Object.entries(files).map(([target, lines]) => {
    const source = join(SCRATCH, basename(target));
    writeFileSync(source, `${lines.filter(Boolean).join('\n')}\n`);
    return `${source}:${target}`;
  });
  return [...mounts, ...(bundle ? [`${bundle}:${AUTHORITIES}`] : [])].map((mount) => `--volume=${mount}:ro`);
}

usePrivatePodman();
// An interrupted build would leave its temporary files behind.
process.env['TMPDIR'] = SCRATCH;
const options = [
  // The OCI format has no HEALTHCHECK.
  '--format=docker',
  '--network=host',
  '--pull=never',
  '--layers',
  `--build-arg=NODE_VERSION=${ensureBaseImage()}`,
  ...containerLimits().map((limit) => `--ulimit=${limit}`),
  ...machineConfiguration(),
];
run('podman', ['build', ...options, `--tag=${SERVER_IMAGE}`, PROJECT]);
run('podman', ['build', ...options, `--tag=${DEV_IMAGE}`, '--target=dev', PROJECT]);
outputOf('podman', ['image', 'prune', '--force', `--filter=until=${LAYER_CACHE_AGE}`]);
