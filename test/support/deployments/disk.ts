import { execFile } from 'node:child_process';
import {
  mkdir,
  open,
  rm,
  rmdir,
  stat,
  symlink,
  truncate,
  writeFile,
  type FileHandle,
} from 'node:fs/promises';
import { promisify } from 'node:util';

const run = promisify(execFile);

/** EXT4_IOC_SHUTDOWN with EXT4_GOING_FLAGS_NOLOGFLUSH stops a file system without writing anything. Node.js has no ioctl. */
const SHUT_DOWN =
  'open(my $d, "<", $ARGV[0]) or die $!; ioctl($d, 0x8004587D, my $f = pack("L", 2)) or die $!';

/**
 * An ext4 file system in an image file, which can lose power. Only a file descriptor keeps it mounted, so even a killed
 * run leaves no mount or loop device behind. Its methods need every program that uses it to have ended.
 */
export class Disk {
  /** A link to the file system. */
  readonly path: string;
  /** Why `path` is an ordinary folder, which loses nothing in a power cut. */
  mountFailure: string | undefined;
  readonly #image: string;
  readonly #bytes: number;
  #root: FileHandle | undefined;

  constructor(path: string, bytes: number) {
    this.path = path;
    this.#image = `${path}.img`;
    this.#bytes = bytes;
  }

  /** Creates the disk, or replaces it with an empty one. */
  async format(): Promise<void> {
    const hasWorked = this.#root !== undefined;
    await this.close();
    try {
      await rm(this.#image, { force: true });
      await writeFile(this.#image, '');
      await truncate(this.#image, this.#bytes);
      await run('mkfs.ext4', ['-q', '-E', 'lazy_journal_init=1', this.#image]);
      await this.#mount();
      if (!hasWorked) await this.cutPower();
    } catch (error) {
      if (hasWorked) throw error;
      this.mountFailure = String(error).replaceAll('\n', ' ');
      await this.close();
      await mkdir(this.path);
    }
  }

  /** Loses the writes that were not synced. */
  async cutPower(): Promise<void> {
    if (this.#root === undefined) return;
    // The descriptor can only name the image's file system, whatever has become of the link.
    await run('perl', ['-e', SHUT_DOWN, pathOf(this.#root)]);
    await this.close();
    await this.#mount();
  }

  async close(): Promise<void> {
    await rm(this.path, { recursive: true, force: true });
    await this.#root?.close();
    this.#root = undefined;
  }

  async #mount(): Promise<void> {
    await mkdir(this.path);
    const { dev: outerDevice } = await stat(this.path);
    await run('mount', ['-o', 'loop,noinit_itable', this.#image, this.path]);
    const root = await open(this.path);
    if ((await root.stat()).dev === outerDevice) throw new Error(`${this.#image} was not mounted`);
    this.#root = root;
    await run('umount', ['--lazy', this.path]);
    // This also removes the mount from any mount namespace that has copied it meanwhile.
    await rmdir(this.path);
    await symlink(pathOf(root), this.path);
  }
}

function pathOf({ fd }: FileHandle): string {
  return `/proc/${process.pid}/fd/${fd}`;
}
