import { createHash } from 'node:crypto';

/** A publish's destination, properties and body. */
export type PublishContent = readonly (Uint8Array | string)[];

/** Equal for a publish and its retry. */
export function fingerprintOf(content: PublishContent): string {
  const hash = createHash('sha256');
  for (const piece of content) hash.update(`${piece.length}:`).update(piece);
  return hash.digest('base64');
}
