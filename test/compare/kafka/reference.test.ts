import { testAgainstReference } from '../fixed-seeds.ts';
import { PLANTS } from './plants.ts';
import { suite } from './suite.ts';

testAgainstReference('kafka', suite, PLANTS, { single: 100, varied: 30 });
