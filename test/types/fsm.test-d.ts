import { describe, expectTypeOf, it } from 'vitest';

import type { Tables } from 'memoir';
import type { Commands } from 'memoir/commands';
import type { Driven, Fsm, StateMachine } from 'memoir/fsm';

describe('a state machine', () => {
  it('implements StateMachine and its deprecated alias Driven', () => {
    expectTypeOf<Fsm<Tables, Commands<Tables>>>().toExtend<StateMachine>();
    expectTypeOf<Driven>().toEqualTypeOf<StateMachine>();
  });
});
