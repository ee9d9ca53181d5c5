import assert from 'node:assert/strict'
import process from 'node:process'
import { test } from 'node:test'
import { exactTime } from '../web/time.js'

test('a time has its date and its offset, and is rounded up', () => {
  for (const [zone, at, want] of [
    ['UTC', '2027-01-08T11:30:05+01:00', '2027-01-08T10:30:05.000Z'],
    ['Asia/Kathmandu', '2027-01-08T10:30:05.123000001Z', '2027-01-08T16:15:05.124+05:45'],
    ['America/St_Johns', '2027-01-01T03:29:59.9995Z', '2027-01-01T00:00:00.000-03:30'],
  ]) {
    process.env.TZ = zone
    assert.equal(exactTime(at), want)
  }
})

test('in each zone, the shown time is less than a millisecond after the write', () => {
  const endOfSummer = Temporal.Instant.from('2026-11-01T09:00Z').epochNanoseconds // in Los Angeles
  for (const zone of ['UTC', 'America/Los_Angeles', 'Asia/Kathmandu', 'Australia/Lord_Howe']) {
    process.env.TZ = zone
    for (let n = -200n; n <= 200n; n++) {
      const written = endOfSummer + n ** 3n * 1_999_999_937n
      const shown = exactTime(new Temporal.Instant(written).toString())
      assert.match(shown, /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}(Z|[+-]\d\d:\d\d)$/) // the form of moment.Format
      const late = Temporal.Instant.from(shown).epochNanoseconds - written
      assert.ok(late >= 0n && late < 1_000_000n, `${written} is shown as ${shown} in ${zone}`)
    }
  }
})
