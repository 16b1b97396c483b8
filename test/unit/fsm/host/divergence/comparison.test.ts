import { expect, it } from 'vitest';

import { Comparison, type ComparedMember } from '../../../../../src/fsm/host/divergence/comparison.js';
import { NO_FINDINGS, type Evidence, type Findings } from '../../../../../src/fsm/host/divergence/findings.js';

/** @param states a letter for the state at each index, or `-` for no sample */
function member(id: string, states: string, fields: Partial<Evidence> = {}): ComparedMember {
  const samples = states
    .split('')
    .flatMap((one, index) => (one === '-' ? [] : { index, state: one.charCodeAt(0), sum: 0 }));
  const evidence = { lineage: 'log', stateId: 'first', findings: NO_FINDINGS, samples, canOmitTexts: true, ...fields };
  return { id, isVoter: true, isReachable: true, report: { evidence } };
}

const copy = (id: string, states: string, source?: string) => member(id, states, { copy: { source } });
const absent = (id: string): ComparedMember => ({ id, isVoter: true, isReachable: false, report: undefined });
const verdictOn = (id: string): Findings => ({ diverged: [{ id, stateId: 'first', index: 0 }], disputes: [] });

function judge(members: readonly ComparedMember[], known = NO_FINDINGS) {
  const { findings, confirmed, awaited } = new Comparison('log', members, known).judgement;
  return {
    diverged: findings.diverged.map(({ id }) => id).join(''),
    isDisputed: findings.disputes.length > 0,
    confirmed: confirmed.map(({ id }) => id).join(''),
    awaited: awaited.join(''),
  };
}

const NOTHING = { diverged: '', isDisputed: false, confirmed: '', awaited: '' };
const DISPUTE = { ...NOTHING, isDisputed: true };

it('finds nothing in members that are down, behind, or in another lineage', () => {
  const others = [member('b', 'x'), absent('c'), member('d', 'qqq', { lineage: 'other' })];
  expect(judge([member('a', 'xyz'), ...others])).toEqual(NOTHING);
});

it('counts only voters, and judges all members', () => {
  const learner = { ...member('d', 'y'), isVoter: false };
  expect(judge([member('a', 'x'), member('b', 'x'), member('c', 'y'), learner]).diverged).toBe('cd');
});

it('stops no further node when two agree by chance', () => {
  expect(judge([member('a', 'xp'), member('b', 'xq'), member('c', 'yq')])).toEqual({ ...DISPUTE, diverged: 'c' });
  expect(judge([member('a', 'xp'), member('b', 'yq'), member('c', 'zq')])).toEqual(DISPUTE);
});

it('awaits absent voters only if they could make a majority', () => {
  const three = [member('a', 'x'), member('b', 'y'), member('c', 'z')];
  expect(judge([...three, absent('d'), absent('e')]).awaited).toBe('de');
  expect(judge([...three, member('d', 'w'), absent('e')])).toEqual(DISPUTE);
});

it('awaits a voter that was copying a history only if it is down', () => {
  const parties = [member('a', 'xp'), member('b', 'xq')];
  const behind = member('c', 'x');
  const copying = { ...behind, report: { ...behind.report!, waitingFor: 'the history' } };
  expect(judge([...parties, copying])).toEqual(DISPUTE);
  expect(judge([...parties, { ...copying, isReachable: false }]).awaited).toBe('c');
});

it('counts a copy once a member other than its source confirms it', () => {
  const founders = [member('a', 'x'), member('b', 'y')];
  expect(judge([...founders, copy('c', 'x', 'a')])).toEqual(DISPUTE);
  expect(judge([...founders, copy('c', 'x')])).toEqual(DISPUTE);
  expect(judge([...founders, copy('c', 'x', 'b')])).toEqual({ ...NOTHING, confirmed: 'c', diverged: 'b' });
});

it('lets copies confirm each other only if all voters agree', () => {
  const grown = [member('a', 'x'), copy('b', 'x', 'a'), copy('c', 'x', 'b')];
  expect(judge(grown).confirmed).toBe('bc');
  expect(judge([...grown, absent('d')])).toEqual(NOTHING);
  expect(judge([...grown, member('d', 'y')])).toEqual(DISPUTE);
});

it('gives the copy of a diverged state the same verdict', () => {
  const members = [member('a', 'x'), member('b', 'y'), copy('c', 'x')];
  expect(judge(members, verdictOn('a'))).toEqual({ ...NOTHING, diverged: 'ac' });
});

it('takes over a verdict from any member, until that state is replaced or removed', () => {
  const others = [member('a', 'x'), member('b', 'x', { findings: verdictOn('c') })];
  expect(judge([...others, absent('c')]).diverged).toBe('c');
  expect(judge([...others, member('c', 'x')]).diverged).toBe('c');
  expect(judge([...others, member('c', 'x', { stateId: 'second' })])).toEqual(NOTHING);
  expect(judge(others)).toEqual(NOTHING);
});

/** A member whose state has another letter without the error texts. */
function current(id: string, whole: string, withoutTexts: string, fields: Partial<Evidence> = {}): ComparedMember {
  const sample = { index: 0, state: whole.charCodeAt(0), sum: 0 };
  const samples = [{ ...sample, withoutTexts: { state: withoutTexts.charCodeAt(0), sum: 0 } }];
  return member(id, '', { samples, ...fields });
}

it('leaves out error texts', () => {
  const two = [current('a', 'x', 's'), current('b', 'y', 's')];
  expect(judge([...two, current('c', 'x', 's')])).toEqual(NOTHING);
  expect(judge([...two, absent('c')])).toEqual(NOTHING);
  expect(judge([...two, current('c', 'x', 't')]).diverged).toBe('c');
});

it('decides a dispute by the rule that has found it, after its parties have lost their samples', () => {
  const restarted = ['a', 'b'].map((id) => current(id, '-', '-', { samples: [] }));
  const findingsOf = (...parties: readonly ComparedMember[]) =>
    new Comparison('log', [...parties, absent('c')], NO_FINDINGS).judgement.findings;
  const found = findingsOf(member('a', 'x'), member('b', 'y'));
  // As memoir 0.10 has stored it.
  const whole = { ...found, disputes: found.disputes.map(({ omitsTexts: _omitsTexts, ...rest }) => rest) };
  const withoutTexts = findingsOf(current('a', 'x', 's'), current('b', 'y', 't'));
  expect(judge([...restarted, current('c', 'x', 't')], whole).diverged).toBe('b');
  expect(judge([...restarted, current('c', 'x', 't')], withoutTexts).diverged).toBe('a');
});
