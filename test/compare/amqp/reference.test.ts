import { testAgainstReference } from '../fixed-seeds.js';
import { PLANTS } from './plants.js';
import { suite } from './suite.js';

testAgainstReference('amqp', suite, PLANTS, { single: 150, varied: 30 });
