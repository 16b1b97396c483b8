import * as memoir from 'memoir';

import * as tasks from './task-store.js';

// The task store with an effect, whose deliveries succeed at once.
export const { tables, events, projections } = tasks;
export const effects = [memoir.effects({ name: 'mails', events, on: { Shipped: () => Promise.resolve() } })];
