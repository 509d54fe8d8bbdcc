// Node.js has `zlib.crc32c` from version 26.14, but `@types/node` does not declare it yet.
declare module 'node:zlib' {
  function crc32c(data: string | NodeJS.ArrayBufferView, value?: number): number;
}
