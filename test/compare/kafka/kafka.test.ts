import { testWithoutReference } from '../fixed-seeds.ts';
import { suite } from './suite.ts';

testWithoutReference('kafka', suite, { cluster: 60 });
