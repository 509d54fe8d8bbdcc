// KubeMQ's containers have their volume at another path than Polymq's image.
import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import type { Config } from '../settings.ts';

const KUBEMQ_FOLDERS = ['/store', '/kubemq/store'];
/** Docker, Podman and containerd name the volume for an image's `VOLUME` by a random number, and a new container gets a new one. */
const ANONYMOUS_VOLUME = /\/volumes\/[\da-f]{64}(\/_data)?$/;

/** The text of `/proc/self/mountinfo`, or none where the system has no such file. */
export function readMounts(): string {
  try {
    return readFileSync('/proc/self/mountinfo', 'utf8');
  } catch {
    return '';
  }
}

/** Warns if a volume is mounted where KubeMQ has its store, while the messages are in a folder that ends with the container. */
export function volumeWarnings({ store }: Config, mountInfo: string): readonly string[] {
  if (store.engine !== 'disk') return [];
  const mounts = mountInfo.split('\n').map((line) => {
    const [, , , source = '', folder = ''] = line.split(' ');
    return { folder, isLasting: folder !== '/' && !ANONYMOUS_VOLUME.test(source) };
  });
  const volume = mounts.find(({ folder }) => KUBEMQ_FOLDERS.includes(folder))?.folder;
  const path = resolve(store.path);
  const isKept = mounts.some(
    ({ folder, isLasting }) =>
      folder !== '' && (isLasting || folder === volume) && `${path}/`.startsWith(`${folder}/`),
  );
  if (volume === undefined || isKept) return [];
  return [
    `A volume is mounted at ${volume}, where KubeMQ has its store, but Polymq keeps its messages in ${path}, so they are lost when the container is replaced. Mount the volume there, or set STORE_PATH=${volume}/polymq`,
  ];
}
