import { simulationOfSeeds } from './seeds.ts';

simulationOfSeeds(0);
