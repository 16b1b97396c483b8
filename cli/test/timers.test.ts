import { expect, it } from 'vitest';

import { golden, memoir, valuesIn } from './support/memoir.js';

it('SQL reads the timers of a folder without its definitions', async () => {
  const statement = 'select timerKey from "memoir.timers" where parked is not null';
  const answer = await memoir('sql', golden('timers-6/avro'), statement, '--json');
  expect(valuesIn(answer)).toEqual([{ timerKey: 'parked' }]);
});
