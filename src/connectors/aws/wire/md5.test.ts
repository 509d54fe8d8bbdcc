import { expect, it } from 'vitest';
import { md5Hex, Md5Round } from './md5.js';

it('gives each request the checksums of its own bodies, also when a round begins before the last was read', () => {
  const round = new Md5Round();
  const add = (...texts: string[]) => round.add(texts.map((text) => Buffer.from(text)));
  const [first, second, third] = [add('a'), add('b', 'c', 'd'), add('e', 'f')];
  expect(second()).toEqual(['b', 'c', 'd'].map(md5Hex));
  const late = add('g');
  expect([...third(), ...late(), ...first()]).toEqual(['e', 'f', 'g', 'a'].map(md5Hex));
});
