/** Lets the browser save the parts as one file. */
export function download(name: string, parts: BlobPart[], type = 'application/octet-stream'): void {
  const href = URL.createObjectURL(new Blob(parts, { type }));
  Object.assign(document.createElement('a'), { href, download: name }).click();
  URL.revokeObjectURL(href);
}
