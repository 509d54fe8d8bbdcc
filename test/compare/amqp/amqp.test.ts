import { testWithoutReference } from '../fixed-seeds.js';
import { suite } from './suite.js';

testWithoutReference('amqp', suite, { cluster: 60 });
