import { expect, it } from 'vitest';
import { runInSlices } from '../../../base/slices.ts';
import { readFilteredBody } from './filtered-body.ts';

/** The sample that shows the kind of data, and the size above which a body is pruned. */
const SIZES = [4096, 4097, 2 ** 20, 2 ** 20 + 1];

/** `_` stands for the padding, and each character for one byte. */
it.each([
  ['{"a":1,"b":"_"}', 1],
  ['\xef\xbb\xbf \n{"b":"_","a":{"a":[2]}}\n', { a: [2] }],
  ['{"a":1,"b":"_","a":2}', 2],
  ['{"b":"_","\\u0061":3}', 3],
  ['{"b":"_\xe4","a":4}', 4],
  ['{"a":1,"b":"_"', 'cannot tell'],
  ['{"a":1,"b":"_"}{}', 'cannot tell'],
  ['{"a":1,"b":["_",]}', 'cannot tell'],
  ['{"a":1,"b":["_",NaN]}', 'cannot tell'],
  ['{"a":1,"b":"_\n"}', 'cannot tell'],
  ['{"a":1,"b":"_\\q"}', 'cannot tell'],
  ['\x00\x00_', 'cannot tell'],
  ['["_"]', 'no object'],
  ['text _', 'no object'],
])('reads %j alike at every size', async (form, expected) => {
  for (const size of SIZES) {
    const body = Buffer.from(form.replace('_', 'x'.repeat(size - form.length + 1)), 'latin1');
    const read = await runInSlices(readFilteredBody(body, (name) => name === 'a'));
    const found =
      read === undefined ? 'no object' : 'json' in read ? Reflect.get(read.json, 'a') : 'cannot tell';
    expect([size, found]).toEqual([size, expected]);
  }
});
