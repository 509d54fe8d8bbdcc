import { testAgainstReference } from '../fixed-seeds.ts';
import { PLANTS } from './plants.ts';
import { suite } from './suite.ts';

testAgainstReference('amqp', suite, PLANTS, { single: 150, varied: 30 });
