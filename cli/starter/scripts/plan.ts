import { developmentConfig } from '../config.js';
import { hasData } from './development-store.js';
import { runPlan } from './run-plan.js';

const dir = process.env['DATA_DIR'] ?? developmentConfig().dir;
if (process.env['DATA_DIR'] === undefined && !hasData(dir)) {
  console.error('There is no data to check. Set DATA_DIR, or fill the development store with "npm run seed".');
  process.exit(1);
}
process.exitCode = runPlan(dir, process.argv.slice(2));
