import { describe, expectTypeOf, it } from 'vitest';

import type { Tables } from 'memoir';
import type { Commands } from 'memoir/commands';
import type { Fsm, StateMachine } from 'memoir/fsm';

describe('a state machine', () => {
  it('implements StateMachine', () => {
    expectTypeOf<Fsm<Tables, Commands<Tables>>>().toExtend<StateMachine>();
  });
});
