import { testWithoutReference } from '../fixed-seeds.ts';
import { suite } from './suite.ts';

testWithoutReference('amqp', suite, { cluster: 60 });
