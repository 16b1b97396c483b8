import { pendingWaits } from './pending-waits.js';

// This runs before each file. It stops the loops of stores that an earlier file has abandoned, as after a fault.
// Whether such a store still waits can depend on timing, so unlike check-waits.ts, this fails no file.
pendingWaits.clear();
