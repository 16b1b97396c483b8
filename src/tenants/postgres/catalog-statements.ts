// The SQL of the catalog.
//
// Invariants:
// - While a store has an owner or guests, `wake_at` is 0. So it is due as soon as they have died. Only an owner
//   that resigns sets a later time: otherwise, it would wake the store again and again.
// - A guest leaves its wake-up time in `guest_wake_at`, because the owner may close before it has read the guest's
//   batches. A new owner reads the whole log, and resets it.
// - A store that is left to newer releases has a value in the log `<fleet>/left`. Its name begins with the number of
//   the release that has left it, so that a newer one finds its work as a range.
// - A store that is being replaced is marked as deleted, and has a value in the log `<fleet>/replacements`, which maps
//   the name of its log to that of the new one. One transaction writes both, and one statement removes both.
// - A deleted store has a value in the log `<fleet>/tombstones`, from the statement that marks it, for ever. `create`
//   also looks for the store's row, so that it inserts nothing if the deletion happens after its snapshot was taken.
// - A time of null means never: `least` ignores null ("Conditional Expressions" in PostgreSQL's manual).

import { SYNC_COMMIT } from '../../log/stored/sync-commit.js';
import type { CatalogTables } from './catalog-tables.js';

const NAMED = 's.fleet = $1 and s.name = $2';
const TOMBSTONES = `$1 || '/tombstones'`;
/** Selects the store in a statement that writes. */
const WRITTEN = `${SYNC_COMMIT} and ${NAMED}`;
const STORE_OF_LEFT = `substr(name, ${leftPrefix(0).length + 1})`;

/** Unless a statement says otherwise, $1 is the fleet, and $2 the name of a store. */
export function catalogStatements(tables: CatalogTables) {
  const { stores, processes } = tables;
  const liveGuests = `array(select id from ${processes} where id = any (s.guests))`;
  const isClosed = `s.owner is null and (s.guests = '{}' or ${liveGuests} = '{}')`;
  const findTombstone = `select 1 from ${tables.values} where log = ${TOMBSTONES} and name = $2`;
  /** $3 is the lease. Its row is locked, so that it cannot end between this check and that of the foreign key. */
  const claim = (condition: string): string => `update ${stores} s set
      owner = coalesce(owner, $3), wake_at = 0,
      guest_wake_at = case when owner is not null then guest_wake_at end,
      guests = array_remove(case when owner is null then ${liveGuests} else guests end, $3)
        || case when owner <> $3 then array[$3] end
    from (select wake_at as wake_at_before from ${stores} s where ${NAMED} for update) as before
    where ${WRITTEN} and not is_deleted and ${condition}
      and exists (select from ${processes} where id = $3 for key share)
    returning log, owner = $3, wake_at_before`;
  return {
    find: `select is_deleted, owner, address, expires < clock_timestamp(), log
      from ${stores} s left join ${processes} p on p.id = owner where ${NAMED}`,
    list: `select name from ${stores} where fleet = $1 and name > $2 and not is_deleted order by name limit 1000`,
    create: `insert into ${stores} (fleet, name, log) select $1::text, $2::text, $3::text
      where ${SYNC_COMMIT} and not exists (${findTombstone})
        and not exists (select from ${stores} s where ${NAMED})
      on conflict do nothing returning 1`,
    findTombstone,
    /** $4 is an existing owner under which this process agrees to be a guest. */
    claim: claim('(owner is null or owner in ($3, $4))'),
    claimDue: claim(`${isClosed} and wake_at <= $4`),
    /** $3 is the lease, $4 the wake-up time, $5 the log. */
    release: `update ${stores} s set
        wake_at = case when owner = $3 and guests = '{}' then least($4, guest_wake_at) else least($4, wake_at) end,
        guest_wake_at = case when owner <> $3 then least($4, guest_wake_at) end,
        owner = nullif(owner, $3), guests = array_remove(guests, $3)
      where ${WRITTEN} and log = $5 returning 1`,
    /** $3 is the lease, $4 the wake-up time. */
    resign: `update ${stores} s set owner = null, guests = array_append(guests, $3), wake_at = $4
      where ${WRITTEN} and owner = $3`,
    /** $3 is the result of `leftPrefix`. */
    leave: `insert into ${tables.values} (log, name, value) select $1 || '/left', $3 || $2, ''
      where ${SYNC_COMMIT} on conflict do nothing`,
    /** Like `leave`, for a page of the stores after $2. Returns the last name, or null at the end. */
    leavePage: `with page as (
        select name from ${stores} where fleet = $1 and name > $2 and not is_deleted order by name limit 10000),
      marked as (insert into ${tables.values} (log, name, value) select $1 || '/left', $3 || name, '' from page
        where ${SYNC_COMMIT} on conflict do nothing)
      select max(name) from page`,
    /**
     * Makes the stores that older releases left due; an open store, once it closes. $2 is the result of `leftPrefix`.
     */
    takeLeft: `with taken as (
        delete from ${tables.values} where ${SYNC_COMMIT} and log = $1 || '/left' and name = any (array(
          select name from ${tables.values} where log = $1 || '/left' and name < $2 limit 500 for update skip locked))
        returning ${STORE_OF_LEFT} as name)
      update ${stores} set wake_at = 0, guest_wake_at = 0 where fleet = $1 and name in (select name from taken)`,
    ...deletionStatements(tables, isClosed),
    poll: pollColumn(tables, isClosed),
  };
}

function deletionStatements({ stores, blocks, values }: CatalogTables, isClosed: string) {
  const replacements = `$1 || '/replacements'`;
  return {
    markDeleted: `with marked as (update ${stores} s set is_deleted = true where ${WRITTEN} and log = $3 returning name)
      insert into ${values} (log, name, value) select ${TOMBSTONES}, name, '' from marked on conflict do nothing`,
    /** $3 is the new log. */
    markReplaced: `with marked as (
        update ${stores} s set is_deleted = true where ${NAMED} and not is_deleted returning log)
      insert into ${values} (log, name, value) select ${replacements}, log, convert_to($3, 'UTF8') from marked
      returning 1`,
    findReplacement: `select 1 from ${stores} s join ${values} v on v.log = ${replacements} and v.name = s.log
      where ${NAMED}`,
    findDeleted: `select log, ${isClosed} from ${stores} s where ${NAMED} and is_deleted`,
    /** $3 is the deleted log. Removes the row of the store, or points it to the replacement. */
    forget: `with gone as (delete from ${values} where log = $1 || '/left' and ${STORE_OF_LEFT} = $2),
      replacement as (delete from ${values} where log = ${replacements} and name = $3 returning value),
      replaced as (
        update ${stores} s
        set log = convert_from(value, 'UTF8'), is_deleted = false, wake_at = 0, guests = '{}', guest_wake_at = null
        from replacement where ${WRITTEN} and log = $3)
      delete from ${stores} s where ${WRITTEN} and log = $3 and not exists (select from replacement)`,
    /** $1 is the log. A portion at a time, so that a large log does not exceed the time limit of a statement. */
    deleteRows: [deleteSome(blocks, 'index', 1000), deleteSome(values, 'name', 100)],
  };
}

/** The key prefix, in the log `<fleet>/left`, of the stores that a release has left to newer releases. */
export function leftPrefix(release: number): string {
  return `${String(release).padStart(9, '0')}/`;
}

function deleteSome(table: string, key: string, limit: number): string {
  return `delete from ${table} where ${SYNC_COMMIT}
    and log = $1 and ${key} = any (array(select ${key} from ${table} where log = $1 order by 1 limit ${limit}))`;
}

/** Part of the renewal of the lease $1. $5 to $9 are the fleet, `time`, `limit`, `guestIn` and a `leftPrefix`. */
function pollColumn({ stores, processes, values }: CatalogTables, isClosed: string): string {
  const names = `select name from ${stores} s where fleet = $5`;
  const others = `from ${processes} where fleet = $5 and id <> $1`;
  return `json_build_object(
    'due', array(${names} and ${isClosed} and wake_at <= $6 and not is_deleted order by wake_at limit $7),
    'ownerless', array(${names} and name = any ($8) and owner is null),
    'deleted', array(${names} and is_deleted),
    'peers', array(select json_build_object('address', address, 'hasRoom', has_room) ${others} and expires >= now()),
    'hasLeft', exists (select from ${values} where log = $5 || '/left' and name < $9),
    'hasExpired', exists (select ${others} and expires < now()))`;
}
