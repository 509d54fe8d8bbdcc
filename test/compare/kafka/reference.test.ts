import { testAgainstReference } from '../fixed-seeds.js';
import { PLANTS } from './plants.js';
import { suite } from './suite.js';

testAgainstReference('kafka', suite, PLANTS, { single: 100, varied: 30 });
